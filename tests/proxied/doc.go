// Package proxied runs ordinary clients, which neither reconnect nor repeat anything, and judges what they have
// written. The lab tests put holdfast-proxy between these clients and the cluster.
//
// Each program in clients/ books payments in the database of [CreateTables]. It reads the variables of
// [Login.Environment], and a line "RUN AMOUNT" for each payment. No two payments have the same amount.
//
//   - An odd amount is a transaction, which reads the balance, writes the new one, and inserts the payment.
//   - An even amount is only inserted, with autocommit.
//
// The program answers "ok ID" with the auto-increment value that its driver has returned, or "error NUMBER TEXT".
// Nothing in the tables refuses a payment that is booked twice.
//
// The scripts in clients/drivers are different: they belong to proxy/drivers_test.go.
package proxied
