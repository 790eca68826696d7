// Package sales groups the packages that turn postbacks and orders into conversions, commissions and
// statements. It contains no code. The packages under state are replicated: their code runs inside Raft's
// Apply, so a change of their results needs a new command level.
//
// A postback is an HTTP request in which an advertiser or affiliate network reports a lead or sale
// for a click ID. Once the cluster has accepted and replicated it, it is booked as a conversion. A
// later postback with the same click ID and transaction ID but a different status or payout creates
// a new version of that conversion.
//
// # The path of a postback
//
//  1. Package turnout/redirect receives the request on the visitors' port, and
//     [turnout/redirect/postback] parses its parameters.
//  2. Package [turnout/sales/intake] authorizes the sender, verifies the click ID and proposes
//     the conversion through Raft.
//  3. Package [turnout/sales/state/conversions] applies the command on every node. It detects
//     duplicates, and adds each new version to the ledger, which lists and reports read, and to the
//     outbox of the node that accepted it. If any partners are configured,
//     [turnout/sales/state/partners] queues the version too. A commission adds a line to
//     [turnout/sales/state/statements].
//  4. The sender gets its response. Package [turnout/sales/postbacklog] records the request
//     and the response on this node, so that an operator can inspect refused postbacks and retry
//     them.
//  5. Package [turnout/sales/outbox] appends the version to this node's click log, where
//     sinks pick it up.
//  6. Independently, package [turnout/sales/delivery] runs on the leader, selects the partners
//     that match the version and sends each of them an outgoing postback.
//
// The ledger and the last two steps need details of the original click, such as its query parameters
// and country. Package [turnout/sales/attribution] stores these on the node that served the click
// and looks them up across the cluster. Package [turnout/sales/credit] decides whose click it was,
// and package [turnout/sales/keeper] adds both to the ledger. Package [turnout/sales/upgrade] adds the
// conversions that are older than the ledger.
//
// # Orders of stores
//
// Package [turnout/sales/storefront] receives the webhook events of Stripe, Shopify and
// WooCommerce, which package [turnout/sales/storefront/storeformat] verifies and parses. Package
// [turnout/sales/state/stores] merges the events of each order, and the resulting versions enter the
// path above at step 3. Package [turnout/sales/storelink] makes partners' links suit those stores.
//
// # File imports
//
// Three packages process files uploaded through the admin API. They read them with package
// [turnout/sales/files/moneytable], which refuses a file that it could misread.
//
//   - Package [turnout/sales/files/conversionfiles] books the rows of a network's export. It
//     verifies click IDs as for postbacks, and adds up the rows of each order. The resulting versions
//     enter the path above at step 3, but are not recorded in the postback log.
//   - Package [turnout/sales/files/costfiles] books the spend in an ad platform's export into
//     [turnout/sales/state/costs]. Reports distribute it over the matching clicks. Earnings without
//     click IDs take the same path, and reports add them to the revenue of their link or tag.
//   - Package [turnout/sales/files/partnerfile] creates partners and their links.
//
// Package [turnout/sales/files/payoutfile] writes the amounts payable as files for PayPal and Wise.
package sales
