package intake

import (
	"turnout/redirect/postback"
	"turnout/sales/salesapi"
)

// Networks describes the networks whose macros are known, sorted by name.
func Networks() (list []salesapi.Network) {
	for _, n := range postback.Networks {
		list = append(list, salesapi.Network{
			Name: n.Name, Title: n.Title, ClickParameter: n.ClickParam, Query: n.Query,
			HasTxID: n.Sends(postback.TxID), HasCurrency: n.Sends(postback.Currency), Note: n.Note, Unconfirmed: n.Unconfirmed,
		})
	}
	return list
}
