// Package api defines the requests, responses and errors of the admin API. The server in package
// admin, the command line and the parts of a node that supply the server with data all use these
// types. Those that concern sales are in package salesapi. admin/openapi.yaml documents the same
// JSON for users.
//
// Fields may be added to a response but never renamed or removed, because nodes and commands of
// different releases exchange them.
package api
