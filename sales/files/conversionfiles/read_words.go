package conversionfiles

import (
	"slices"
	"strings"

	"turnout/internal/sheet"
	"turnout/redirect/postback"
	"turnout/sales/files/moneytable"
)

// The words in this file only save users from naming columns and statuses. A file with other words
// is refused, not misread, because its values are checked as well.

// itemField is the field that distinguishes the items of an order.
const itemField = "item"

// aliases returns the names that postbacks use for a parameter, except the given ones.
func aliases(parameter string, except ...string) string {
	return strings.Join(slices.DeleteFunc(postback.Aliases(parameter), func(name string) bool { return slices.Contains(except, name) }), ",")
}

const vaguePayouts = "revenue, amount, sum, price, event revenue, revenue float"

// platformPayouts are the names in the reports of Shopee, CJ, Impact, Amazon and Rakuten.
const platformPayouts = `affiliate net commission, komisi bersih affiliate, hoa hồng ròng tiếp thị liên kết, publisher commission, pub commission amount,
	action earnings, ad fees, advertising fees, 紹介料, total commission`

var englishPayouts = `payout, commission, commission amount, commission value, publisher commission, pub commission amount, affiliate commission,
	total commission, earnings, action earnings, total earnings, earned, ad fees, advertising fees, affiliate net commission,
	referral fee, affiliate fee, ` + aliases(postback.Payout)

const itemNames = `item, sku, item sku, product sku, item id, line item id, product id, asin, ean, item name, product name, product,
	artikelnummer, artikel, produkt, produit, article, producto, artículo, produto, prodotto, articolo, товар, артикул, 商品, 商品名, 상품`

var spec = moneytable.Spec{
	Fields: []moneytable.Field{
		// A column of transaction IDs is recognized by its values if it holds click IDs.
		{Name: postback.ClickID, Repeatable: true, Names: sheet.NewWords(aliases(postback.ClickID, "transaction_id"), "click reference, publisher reference, u1, member id (u1)")},
		{Name: postback.TxID, Repeatable: true, Names: sheet.NewWords(`txid, tid, transaction, transaction id, transaction reference, order id, order,
			order number, order ref, order reference, order no, order nr, bestellnummer, sale id`, aliases(postback.TxID), `oid, trans id, booking id, checkout id,
			bestell-id, bestellnr, auftragsnummer, transaktions-id, transaktionsnummer, numéro de commande, n° de commande, id de commande, commande,
			référence de commande, id de transaction, número de pedido, id de pedido, id del pedido, pedido, id de transacción, número do pedido,
			id do pedido, id da transação, numero ordine, numero d'ordine, id ordine, ordine, id transazione, ordernummer, bestelnummer, transactie-id,
			ordrenummer, tilausnumero, numer zamówienia, id zamówienia, id transakcji, číslo objednávky, sipariş numarası, sipariş no,
			номер заказа, id заказа, заказ, 注文番号, 注文id, 订单号, 订单编号, 주문번호, id pemesanan, id đơn hàng, id`)},
		{Name: postback.Status, Names: sheet.NewWords("commission status, transaction status", aliases(postback.Status), `approval status,
			validation status, action state, state, order status, sale status, provisionsstatus, zustand, statut, état, estado, estatus, situação,
			stato, tila, stan, stav, állapot, stare, durum, κατάσταση, статус, состояние, status pesanan, trạng thái, trạng thái đặt hàng,
			 ステータス, 状態, 状态, 상태`)},
		{Name: postback.Payout, Names: sheet.NewWords(englishPayouts, `provision, provisionsbetrag, vergütung, montant de la commission, commission ht, rémunération,
			comisión, importe de la comisión, comissão, valor da comissão, commissione, provvigione, commissie, vergoeding, provisjon, kommission,
			palkkio, komissio, prowizja, provize, jutalék, comision, komisyon, προμήθεια, комиссия, вознаграждение, комісія, komisi, hoa hồng,
			報酬, 報酬額, 成果報酬, 成果報酬額, 佣金, 수수료, 커미션`, platformPayouts)},
		{Name: itemField, Names: sheet.NewWords(itemNames)},
	},
	FieldList: "click_id, txid, status, payout, currency or item",
	Required:  [][]string{{postback.ClickID, postback.TxID}, {postback.Payout, postback.Status}},

	Amount:          postback.Payout,
	AmountNoun:      "revenue",
	EnglishAmounts:  sheet.NewWords(englishPayouts),
	VagueAmounts:    sheet.NewWords(vaguePayouts),
	PlatformAmounts: sheet.NewWords(platformPayouts),
	PassedOnAmounts: sheet.NewWords("payout, payout amount"),
	HasRates:        true,
	Goods:           sheet.NewWords(itemNames, "price, qty, quantity, items shipped, items ordered"),
	AmountStems: moneytable.NewStems(`commission, comm, payout, earning, earned, reward, bounty, share, cut,
		provision, vergütung, rémunération, comisión, comissão, provvigion, commissie, prowizj, provize, palkkio, komisyon, комисси, вознагражд,
		報酬, 佣金, 수수료`),
	PartStems: moneytable.NewStems("bonus, fee, fees, adjustment, correction, refund"),
	UnrelatedStems: moneytable.NewStems(`sale, sales, order, basket, cart, subtotal, gmv, price, purchase, transaction value, transaction amount, booking,
		tax, vat, shipping, discount, quantity, qty, items, returns, cost, umsatz, bestell, warenkorb, warenwert, preis, mwst, rabatt, menge, anzahl,
		vente, ventes, commande, panier, prix, quantité, venta, ventas, pedido, precio, cantidad, venda, vendas, preço, quantidade,
		vendita, ordine, prezzo, quantità, omzet, prijs, aantal, försäljning, ordre, tilauksen, myynti, zamówieni, sprzedaż, koszyk, cena, ilość, objednávk,
		sipariş, satış, заказ, продаж, цена, количество, 売上, 注文, 価格, 数量, 订单, 销售, 价格, 주문, 매출, 수량`),
}

// knownStatuses maps folded words to statuses.
var knownStatuses = func() map[string]string {
	m := map[string]string{}
	for status, words := range map[string]string{
		postback.Lead: `awaiting approval, pending approval, in review, under review, unapproved, offen, ausstehend, wartend, in bearbeitung, in prüfung,
			unbestätigt, vorgemerkt, en attente, en cours, pendiente, en espera, abierto, pendente, em análise, aguardando, in attesa, in sospeso,
			in afwachting, in behandeling, openstaand, väntande, avvaktar, afventer, venter, odottaa, avoin, oczekująca, oczekujące, oczekujący, čeká,
			čekající, függőben, în așteptare, beklemede, bekliyor, в ожидании, ожидает, в обработке, на рассмотрении, tertunda,
			未確定, 保留, 保留中, 承認待ち, 待定, 待审核, 待确认, 대기, 보류`,
		postback.Sale: `validated, valid, verified, billed, invoiced, bestätigt, freigegeben, genehmigt, akzeptiert, bezahlt, ausgezahlt, abgeschlossen,
			validé, validée, approuvé, approuvée, confirmé, confirmée, accepté, acceptée, payé, payée, aprobado, aprobada, confirmado, confirmada,
			aceptado, aceptada, validado, validada, pagado, pagada, aprovado, aprovada, pago, paga, approvato, approvata, confermato, confermata,
			pagato, pagata, goedgekeurd, bevestigd, geaccepteerd, betaald, godkänd, godkendt, godkjent, hyväksytty, zatwierdzona, zatwierdzone,
			zatwierdzony, zaakceptowana, schváleno, schválená, jóváhagyva, aprobat, onaylandı, подтвержден, подтверждено, одобрен, одобрено, оплачен,
			disetujui, 確定, 承認, 承認済み, 已确认, 已批准, 已结算, 승인, 확정`,
		postback.Rejected: `deleted, disapproved, not approved, refused, duplicate, storniert, storno, abgelehnt, retourniert, ungültig, gelöscht,
			refusé, refusée, annulé, annulée, rejeté, rejetée, remboursé, rechazado, rechazada, cancelado, cancelada, anulado, anulada, denegado, devuelto,
			rejeitado, rejeitada, recusado, recusada, estornado, rifiutato, rifiutata, annullato, annullata, respinto, stornato, afgekeurd, geannuleerd,
			afgewezen, avvisad, nekad, makulerad, afvist, avvist, hylätty, peruttu, odrzucona, odrzucone, odrzucony, anulowana, anulowane, zamítnuto,
			zrušeno, elutasítva, respins, reddedildi, iptal, iptal edildi, отклонен, отклонено, отменен, отменено, ditolak, dibatalkan,
			否認, 却下, キャンセル, 已取消, 已拒绝, 无效, 거절, 취소`,
	} {
		for word := range sheet.NewWords(words, strings.Join(postback.StatusWords(status), ",")) {
			m[word] = status
		}
	}
	return m
}()

// vagueStatuses holds the status words that also describe customers, traffic and kinds of events.
var vagueStatuses = sheet.NewWords("new, sale, paid")

// reversalWords holds the kinds of transactions that take back a sale, possibly only in part.
var reversalWords = sheet.NewWords(`return, returns, reversal, cancellation, clawback, retoure, rückgabe, stornierung, retour, annulation, remboursement,
	devolución, reembolso, devolução, estorno, reso, rimborso, zwrot, iade, возврат, 返品, 返金, 退款, 退货, 반품, 환불`)

// progressWords holds the states of a payment or delivery that don't affect the payout.
var progressWords = sheet.NewWords("unpaid, not paid, due, scheduled, cleared, ordered, shipped, delivered")

var (
	// salePartStems occur in the names of columns that describe the payment or an item of a sale.
	salePartStems = moneytable.NewStems("payment, invoice, item, product, artikel, produkt, produit, produto, prodotto, товар, 商品")

	// statusStems occur in the names of columns of statuses, and rejectionStems in the names of
	// columns that mark rejected sales.
	statusStems    = moneytable.NewStems("status, state, outcome, result, stage, statut, estado, stato, approv, valid, confirm, статус")
	rejectionStems = moneytable.NewStems("reject, declin, cancel, refund, revers, returned, void, voided, chargeback, fraud, storn, abgelehnt, retour, annul, rechaz")

	// idStems occur in the names of columns of identifiers.
	idStems = moneytable.NewStems("id, no, nr, num, number, ref, reference, nummer, numéro, numer, номер, 番号, 编号, 번호")

	// descriptiveStems occur in the names of columns that describe a sale without identifying it or
	// affecting its payout.
	descriptiveStems = moneytable.NewStems(`advertiser, merchant, program, programme, brand, shop, store, publisher, affiliate, partner, site, website, network,
		campaign, offer, ad, creative, banner, link, url, referrer, source, channel, medium, keyword, sub, subid, click, customer, user, email, ip,
		country, region, city, zip, postcode, language, device, browser, platform, os, category, product, item, sku, name, description, comment,
		mid, vertical, note, notes, coupon, voucher, promo, group, payment, invoice, date, time, year, month,
		model, variant, ean, gtin, upc, isbn, asin, seller, buyer, account, contract, phone, postal, size, color, colour, method, tier, level, segment,
		placement, attribution, direct, indirect, tracking, tag, tags, label, mobile, gender, plan, currency, type, kind,
		händler, kampagne, kunde, land, gerät, kategorie, produkt, artikel, gutschein, datum, zeit, annonceur, campagne, client, pays, appareil,
		catégorie, produit, anunciante, tienda, campaña, país, dispositivo, categoría, fecha, loja, campanha, produto, data, inserzionista, paese,
		prodotto, adverteerder, apparaat, annonsör, reklamodawca, kraj, ülke, рекламодатель, программа, страна, устройство, товар, дата,
		広告主, プログラム, 国, デバイス, 商品, 日時, 广告主, 设备, 광고주, 국가, 상품`)
)
