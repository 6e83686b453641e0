package wsrep

import "slices"

// NotifyOption returns the value of an option among the arguments of wsrep_notify_cmd; "" if they have no such option.
func NotifyOption(args []string, name string) string {
	if at := slices.Index(args, name); at >= 0 && at+1 < len(args) {
		return args[at+1]
	}
	return ""
}
