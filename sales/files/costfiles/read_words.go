package costfiles

import (
	"turnout/internal/sheet"
	"turnout/sales/files/moneytable"
	"turnout/sales/state/costs"
)

// The words in this file only save users from naming columns. A file with other words is refused,
// not misread, because its values are checked as well.

const (
	days = `day, date, by day, gregorian date, time period, stat time day, segments.date, report date, tag, datum, jour, día, fecha, dia, data, giorno,
		dag, dato, päivä, päivämäärä, dzień, den, nap, zi, gün, tarih, ημέρα, ημερομηνία, день, дата, hari, tanggal, ngày, 日, 日付, 日期, 天, 일, 날짜`
	periodStarts = `date start, reporting starts, start date, start date (in utc), start, from, berichtsstart, startdatum, beginn, von, début des rapports, date de début,
		inicio del informe, fecha de inicio, início dos relatórios, data de início, inizio dei report, data di inizio, дата начала, 開始日`
	periodEnds = `date stop, reporting ends, end date, end date (in utc), end, to, until, berichtsende, enddatum, ende, bis, fin des rapports, date de fin, fin del informe,
		fecha de fin, fecha de finalización, término dos relatórios, data de término, fine dei report, data di fine, einddatum, дата окончания, 終了日`

	// earningDays are the names for the day on which an amount was earned.
	earningDays = `date shipped, shipped date, transaction date, sale date, order date, action date, event date, conversion date, versanddatum,
		date d'expédition, fecha de envío, data de envio, data di spedizione, 発送日`

	englishCosts = "cost, costs, spend, spent, amount spent, total cost, total spend, total spent, ad spend, spend in account currency, metrics.cost, amount"
	// platformCosts are the names in the reports of Meta, Pinterest and Google's API.
	platformCosts = `amount spent, spend in account currency, metrics.cost, ausgegebener betrag, montant dépensé, importe gastado, valor usado, importo speso,
		besteed bedrag, wydana kwota, harcanan tutar, jumlah yang dibelanjakan, số tiền đã chi tiêu, 消化金額, المبلغ الذي تم إنفاقه`
)

// dayNames holds the names that mean a single day, as opposed to the start of a period.
var dayNames = sheet.NewWords(days)

var earningDayNames = sheet.NewWords(earningDays)

// returnCountNames holds the names for the number of returns in a report of earnings.
var returnCountNames = sheet.NewWords("items returned, returned items, units returned, returned units")

// periodStems occur in the names of columns whose dates are the starts of longer periods.
var periodStems = moneytable.NewStems(`week, weekly, month, quarter, year, woche, monat, semaine, mois, semana, mes, settimana, mese, maand, minggu, bulan,
	неделя, месяц`)

// platformNames lists the names of columns that probably hold the value of utm_source.
var platformNames = sheet.NewWords("channel, platform, network, kanal, plattform")

// selectorNames lists the names that ad platforms use for the selector fields.
var selectorNames = map[string]string{
	costs.Link: "slug, short link, short url",
	"utm_campaign": `campaign, campaign name, kampagne, kampagnenname, campagne, nom de la campagne, campagnenaam, campaña, nombre de la campaña, campanha,
		nome da campanha, campagna, nome della campagna, kampanj, kampanje, kampanja, kampania, nazwa kampanii, kampaň, kampány, campanie, kampanya,
		καμπάνια, кампания, название кампании, кампанія, kampanye, nama kampanye, chiến dịch, tên chiến dịch, キャンペーン, キャンペーン名, 广告系列, 广告系列名称, 캠페인,
		nome campanha, nombre campaña, nom campagne, nome campagna, اسم الحملة`,
	"utm_source": "source",
	"utm_medium": "medium",
	trackingField: `tracking code, tracking tag, associate tag, id de suivi, id de seguimiento, id de rastreamento, id di tracciamento, トラッキングid,
		sub id, custom id, channel`,
}

var campaignNames = sheet.NewWords(selectorNames[campaignField])

// campaignSettings holds the words in the names of columns that describe a campaign without identifying it.
var campaignSettings = sheet.NewWords("type, status, objective, budget, date")

// baseSpec describes a table of costs without its selector fields.
var baseSpec = moneytable.Spec{
	Fields: []moneytable.Field{
		{Name: dayField, Names: sheet.NewWords(days, periodStarts)},
		{Name: endField, Names: sheet.NewWords(periodEnds)},
		{Name: costField, Names: sheet.NewWords(englishCosts, `kosten, ausgaben, ausgegebener betrag, coût, coûts, dépenses, montant dépensé, coste, costo, costes,
			gasto, inversión, investimento, importe gastado, custo, valor usado, valor gasto, spesa, importo speso, besteed bedrag, uitgaven, kostnad, omkostning, omkostninger, kustannukset,
			kulut, koszt, wydana kwota, náklady, költség, maliyet, harcanan tutar, κόστος, стоимость, расход, расходы, затраты, витрати, biaya, chi phí,
			費用, 消化金額, 费用, 花费, 비용`, platformCosts)},
		{Name: clickField, Names: sheet.NewWords("click id, external id")},
	},
	FieldList: "day, cost, currency, click_id, link, campaign or what reports filter by, such as sub1",

	Amount:          costField,
	AmountNoun:      "cost",
	EnglishAmounts:  sheet.NewWords(englishCosts),
	VagueAmounts:    sheet.NewWords("amount"),
	PlatformAmounts: sheet.NewWords(platformCosts),
	AmountStems: moneytable.NewStems(`cost, costs, spend, spent, charge, billed, kosten, ausgabe, coût, dépens, coste, costo, gasto, custo, custos, spesa, kostnad, koszt,
		maliyet, стоимость, расход, 費用, 费用, 비용`),
	PartStems: moneytable.NewStems("fee, fees, tax, vat, credit, refund, adjustment, gebühr, mwst, frais, impuesto, imposto"),
	UnrelatedStems: moneytable.NewStems(`conv, conversion, results, purchase, leads, installs, sales, revenue, payout, profit, value, budget, bid, cpa, frequency,
		reach, position, score, share, clicks, impr, impression, interaction, views, umsatz, wert, ergebnisse, gebot, frequenz, reichweite, klicks,
		valeur, résultats, enchère, répétition, clics, valor, resultados, presupuesto, frecuencia, conversões, orçamento, cliques, valore, risultati,
		conversies, konverter, konwersje, konverze, dönüşüm, конверси, доход, бюджет, コンバージョン, 予算, 转化, 预算, 전환, 예산,
		cac, cpi, ecpa, ecpi, ecpsu, erpsu, aov, ltv, gmv, receita, faturamento, vendas, ingresos, ventas`),
}
