package config_test

import (
	"strings"
	"testing"

	"holdfast/cluster/config"
)

func TestInvalidSettings(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, from, to, want string }{
		{"no name", "CLUSTER_NAME=holdfast", "CLUSTER_NAME=", "required setting CLUSTER_NAME is not set in SETTINGS"},
		{"bad name", "CLUSTER_NAME=holdfast", `CLUSTER_NAME="hold fast"`, "CLUSTER_NAME=hold fast is not a valid name; use up to 32 letters, digits, - and _"},
		{"unknown key", "JOIN=50", "JION=50", "there is no setting JION; did you mean JOIN?"},
		{"line without =", "JOIN=50", "JOIN 50", "is not of the form KEY=VALUE"},
		{"command substitution", "JOIN=50", "JOIN=$(id)", "JOIN=$(id) is not a whole number from 1"},
		{"unknown key without a similar one", "JOIN=50", "WHATEVER=50", "there is no setting with this name; man holdfast-cluster lists all settings"},
		{"key twice", "JOIN=50", "JOIN=50\nJOIN=60", "JOIN was already set in line"},
		{"quotes", `"systems_uri=/redfish/v1/Systems/db1"`, `"systems_uri=/redfish/v1/Systems/db1`, "the double quotes of FENCE_OPTIONS_db1 do not match"},
		{"name of Debian's default cluster", "CLUSTER_NAME=holdfast", "CLUSTER_NAME=debian", "CLUSTER_NAME=debian is the name of the default cluster"},
		{"two nodes", " db3=192.168.205.73", "", "NODES has 2 node(s); a cluster needs three or more nodes to survive the loss of one"},
		{"no node address", "db3=192.168.205.73", "db3", "NODES has db3, which is not NAME=ADDRESS"},
		{"bad node address", "db3=192.168.205.73", "db3=192.168.205.773", "NODES gives db3 the address 192.168.205.773, which is not an IP address"},
		{"same node", "db3=192.168.205.73", "db2=192.168.205.73", "NODES names db2 twice; give each node once"},
		{"same node in capitals", "db3=192.168.205.73", "DB2=192.168.205.73", "NODES names DB2 twice; give each node once"},
		{"link-local address", "db3=192.168.205.73", "db3=169.254.0.73", "NODES gives db3 the address 169.254.0.73, which other machines cannot reach"},
		{"IPv6 link-local address", "db3=192.168.205.73", "db3=fe80::73", "NODES gives db3 the address fe80::73, which other machines cannot reach"},
		{"IPv6 loopback address", "db3=192.168.205.73", "db3=0:0::0:1", "NODES gives db3 the address 0:0::0:1, which other machines cannot reach"},
		{"same IPv6 node address", "db2=192.168.205.72 db3=192.168.205.73", "db2=fd00::71 db3=FD00:0:0::0071", "NODES gives the address FD00:0:0::0071 to db2 and to db3"},
		{"bad IPv6 node address", "db3=192.168.205.73", "db3=fd00::1::3", "NODES gives db3 the address fd00::1::3, which is not an IP address"},
		{"IPv4 and IPv6", "db3=192.168.205.73", "db3=fd00::73", "NODES gives db1 the address 192.168.205.71 and db3 the address fd00::73; Corosync needs"},
		{"same node address", "db3=192.168.205.73", "db3=192.168.205.72", "NODES gives the address 192.168.205.72 to db2 and to db3"},
		{"second link of one node", "db3=192.168.205.73", "db3=192.168.205.73,10.0.0.73", "NODES gives db1 1 address(es), but db3 2; give each node one address for each link"},
		{"bad interface", "ADDRESS_INTERFACE=", "ADDRESS_INTERFACE=eth0/1", "ADDRESS_INTERFACE=eth0/1 is not a valid interface name"},
		{"neither yes nor no", "ALLOW_NO_FENCING=no", "ALLOW_NO_FENCING=maybe", "ALLOW_NO_FENCING=maybe is neither yes nor no"},
		{"two passwords", "PASSWORD=\nHACLUSTER_PASSWORD_FILE=", "PASSWORD=a\nHACLUSTER_PASSWORD_FILE=/b", "HACLUSTER_PASSWORD and HACLUSTER_PASSWORD_FILE=/b are both set; remove one of them"},
		{"number too long", "\nTOKEN=", "\nTOKEN=99999999999999999999", "TOKEN=99999999999999999999 is not a whole number"},
		{"suspect timeout", "SUSPECT_TIMEOUT=500", "SUSPECT_TIMEOUT=200", "SUSPECT_TIMEOUT=200 is too short for Galera; set 300 or more"},
		{"password without a store", "BACKUP_PASSWORD=", "BACKUP_PASSWORD=a", "BACKUP_STORE is empty"},
		{"store of scp", "BACKUP_STORE=", "BACKUP_STORE=me@store:/srv", "BACKUP_STORE is not the address of a store; write sftp:"},
		{"relative store", "BACKUP_STORE=", "BACKUP_STORE=backups", "BACKUP_STORE is not the address of a store"},
		{"store and password in a line", "BACKUP_STORE=", "BACKUP_STORE=/srv BACKUP_PASSWORD=a", "BACKUP_STORE is not the address of a store"},
		{"memory", "MEMORY=", "MEMORY=75%", "MEMORY=75% is not a size; set a number with M or G"},
		{"gcache", "GCACHE_SIZE=", "GCACHE_SIZE=256", "GCACHE_SIZE=256 is not a size; set a number with M or G"},
		{"state transfer method", "SST_METHOD=mariabackup", "SST_METHOD=mysqldump", "SST_METHOD=mysqldump is not supported; set mariabackup or rsync"},
		{"bad address", "ADDRESS=192.168.205.70", "ADDRESS=vip", "ADDRESS=vip is not an IP address"},
		{"address of a node", "ADDRESS=192.168.205.70", "ADDRESS=192.168.205.72", "ADDRESS=192.168.205.72 is the own address of db2"},
		{"negative time", "\nDRAIN_TIMEOUT=500", "\nDRAIN_TIMEOUT=-1", "DRAIN_TIMEOUT=-1 is not a whole number from 0 to 10000"},
		{"reads", "\nFRESH_READS=yes", "\nFRESH_READS=7", "FRESH_READS=7 is neither yes nor no"},
		{"early restart", "RESTART_AFTER=300", "RESTART_AFTER=9", "RESTART_AFTER=9 is not a whole number from 10 to 9999999; set a number of seconds"},
		{"short stop", "STOP_TIMEOUT=120", "STOP_TIMEOUT=20", "STOP_TIMEOUT=20 is not a whole number from 60 to 999999; set a number of seconds"},
		{"long drain", "DRAIN_TIMEOUT=500", "DRAIN_TIMEOUT=20000", "DRAIN_TIMEOUT=20000 is not a whole number from 0 to 10000; set a number of milliseconds"},
		{"empty time", "CATCH_UP_TIMEOUT=500", "CATCH_UP_TIMEOUT=", "CATCH_UP_TIMEOUT= is not a whole number from 0 to 10000"},
		{"backlog", "MAX_BACKLOG=1G", "MAX_BACKLOG=1024", "MAX_BACKLOG=1024 is not a size; set a number with M or G"},
		{"slow node", "RELEASE_SLOW_NODE=yes", "RELEASE_SLOW_NODE=maybe", "RELEASE_SLOW_NODE=maybe is neither yes nor no"},
		{"inconsistent node", "OVERWRITE_INCONSISTENT=no", "OVERWRITE_INCONSISTENT=", "OVERWRITE_INCONSISTENT= is neither yes nor no"},
		{"engines", "ALLOW_NON_INNODB=no", "ALLOW_NON_INNODB=MyISAM", "ALLOW_NON_INNODB=MyISAM is neither yes nor no"},
		{"bad reader", "\nREADERS=", "\nREADERS=192.168.205.81-83", "READERS=192.168.205.81-83 is not an IP address"},
		{"reader with the address of a node", "\nREADERS=", "\nREADERS=192.168.205.72", "READERS=192.168.205.72 is the own address of db2"},
		{"reader with the main address", "\nREADERS=", "\nREADERS=192.168.205.70", "READERS has 192.168.205.70, which is also in ADDRESS or twice in READERS"},
		{"same reader", "\nREADERS=", "\nREADERS=\"192.168.205.81 192.168.205.81\"", "READERS has 192.168.205.81, which is also in ADDRESS or twice in READERS"},
		{"IPv6 reader", "\nREADERS=", "\nREADERS=fd00::81", "READERS has fd00::81, but ADDRESS is 192.168.205.70; use IPv4 for both, or IPv6 for both"},
		{"bad prefix", "ADDRESS_PREFIX=24", "ADDRESS_PREFIX=33", "ADDRESS_PREFIX=33 is not a prefix length; set a number from 1 to 32, such as 24"},
		{"no fencing", "FENCE_AGENT=fence_redfish", "FENCE_AGENT=none", "FENCE_AGENT=none needs ALLOW_NO_FENCING=yes"},
		{"invalid fence agent", "FENCE_AGENT=fence_redfish", "FENCE_AGENT=ipmi", "FENCE_AGENT=ipmi is not a fence agent"},
		{"fence options of an unknown node", "FENCE_OPTIONS_db3", "FENCE_OPTIONS_db4", "FENCE_OPTIONS_db4 is for a node that is not in NODES"},
		{"fence option", "password=switch", "password=switch lanplus", "word 5 of FENCE_OPTIONS is not option=value"},
		{"pause in milliseconds", "\nTOLERATED_PAUSE=5", "\nTOLERATED_PAUSE=5000", "TOLERATED_PAUSE=5000 is not a whole number from 0 to 60"},
		{"empty pause", "\nTOLERATED_PAUSE=5", "\nTOLERATED_PAUSE=", "TOLERATED_PAUSE= is not a whole number from 0 to 60"},
		{"early takeover", "EARLY_TAKEOVER=yes", "EARLY_TAKEOVER=maybe", "EARLY_TAKEOVER=maybe is neither yes nor no; set yes or no"},
		{"link timeout", "\nLINK_TIMEOUT=", "\nLINK_TIMEOUT=0", "LINK_TIMEOUT=0 is not a whole number from 1"},
		{"token", "\nTOKEN=", "\nTOKEN=100", "TOKEN=100 is too short for Corosync; set 130 or more"},
		{"consensus", "\nCONSENSUS=", "\nCONSENSUS=40", "CONSENSUS=40 is shorter than JOIN=50"},
		{"thousands or decimals", "SUSPECT_TIMEOUT=500", "SUSPECT_TIMEOUT=1.000", "can separate thousands or decimals"},
		{"decimal comma", "GCACHE_SIZE=", "GCACHE_SIZE=1,5G", "can separate thousands or decimals"},
		{"part of a second", "STOP_TIMEOUT=120", "STOP_TIMEOUT=90500ms", "STOP_TIMEOUT=90500ms is not a whole number"},
		{"comment without a blank", "JOIN=50", "JOIN=50#ms", "put the comment on a line of its own"},
		{"two prefixes", "ADDRESS=192.168.205.70", "ADDRESS=192.168.205.70/25", "ADDRESS=192.168.205.70/25 contradicts ADDRESS_PREFIX=24"},
		{"prefix of a reader", "\nREADERS=", "\nREADERS=192.168.205.81/25", "all floating IPs have the prefix length of ADDRESS, 24"},
		{"prefix of a node", "db3=192.168.205.73", "db3=192.168.205.73/24", "which has a prefix length"},
		{"four digits", "db3=192.168.205.73", "db3=192.168.205.0073", "which is not an IP address"},
		{"two settings in a line", "JOIN=50", "JOIN=50 TOKEN=400", "the value of JOIN has another ="},
		{"empty fence option", "password=switch", "password=''", "omit an option without a value"},
	} {
		_, err := parse(editExample(t, test.from, test.to))
		if !config.IsWrongSetting(err) || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got error %v, want one line with %q", test.name, err, test.want)
		}
	}
}
