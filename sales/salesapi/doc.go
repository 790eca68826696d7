// Package salesapi defines the requests and responses of the admin API that concern sales: conversions, postbacks,
// stores, partners, statements, payouts, and the imports of tables. The rules of package api apply to them.
package salesapi
