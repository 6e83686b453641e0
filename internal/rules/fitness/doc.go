// Package fitness answers one question: can an ordinary client commit on this node?
//
// The galera agent passes what it observes to [Judge], and publishes the result as node attributes. The placement
// of the floating IPs, the health answers of crmbridge and its records all use this result. DESIGN.md has the
// reasons for the rules.
package fitness
