package findings

// OfflineRemedy returns what an operator does if a node is offline.
func OfflineRemedy(node string) string {
	return "switch it on; if it runs, run: pcs cluster start " + node
}

// ExhaustedRemedy is what an operator does if its failcount keeps a resource off a node.
const ExhaustedRemedy = "to try again at once, run: pcs resource cleanup"
