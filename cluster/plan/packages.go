package plan

import (
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// MissingPackages returns a message if a required package is not installed, or "".
func MissingPackages(s config.Settings, o *state.Observation) string {
	required := [][2]string{
		{"pcs", "pcs"}, {"corosync", "corosync"}, {"crm_mon", "pacemaker-cli-utils"}, {"mariadbd", "mariadb-server"},
		{"/usr/lib/galera/libgalera_smm.so", "galera-4"}, {"garbd", "galera-arbitrator-4"},
		{"/usr/lib/ocf/resource.d/holdfast/galera", "holdfast-agents"},
		{s.TransferMethod, map[string]string{"mariabackup": "mariadb-backup", "rsync": "rsync"}[s.TransferMethod]},
	}
	if s.TransferMethod == "rsync" && s.Encryption == Encrypted {
		required = append(required, [2]string{"stunnel", "stunnel4"})
	}
	if s.Backup.Store != "" {
		required = append(required, [2]string{"holdfast-backup", "holdfast-backup"})
	}
	var missing []string
	for _, r := range required {
		if file, name := r[0], r[1]; !o.HasProgram(file) && (file[0] != '/' || !o.Exists(file)) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return "required packages are not installed; run: apt-get install " + strings.Join(missing, " ")
}

// MissingFenceAgent returns a message if the fence agent is not installed, or "".
func MissingFenceAgent(s config.Settings, o *state.Observation) string {
	if !s.HasFencing() || o.HasProgram(s.FenceAgent) {
		return ""
	}
	return "FENCE_AGENT=" + s.FenceAgent + " is not installed; choose an agent from pcs stonith list, or install the package fence-agents"
}
