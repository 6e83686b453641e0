package serverlog

import "testing"

func TestLostVoteOnDDL(t *testing.T) {
	const id = "89786b13-0c51-11f2-ba19-16f46cd43f35:3356"
	const lost = "2027-01-09 17:28:41 7 [ERROR] WSREP: Vote 0 (success) on " + id + " is inconsistent with group. Leaving cluster.\n"
	vote := func(errors string) string {
		return "2027-01-09 17:28:41 0 [Note] WSREP: Member 0(db2) initiates vote on " + id + ",faa26551087f6d1c: " + errors + "\n"
	}
	for log, want := range map[string]bool{
		vote(" Error_code: 1698;") + lost:                              true,
		vote(" Error_code: 1050;") + vote(" Error_code: 1969;") + lost: true,
		vote(" Error_code: 1227;"):                                     false,
		vote(" Error_code: 1227;") + vote(" Error_code: 1032;") + lost: false,
		vote(" Error_code: 1062; Error_code: 1969;") + lost:            false,
		lost: false,
	} {
		if got := hasLostVoteOnDDL(log); got != want {
			t.Errorf("got %v for:\n%s", got, log)
		}
	}
}

func TestOrderErrorOfLostVote(t *testing.T) {
	const id = "89786b13-0c51-11f2-ba19-16f46cd43f35:3356"
	const lost = "2027-01-09 17:28:41 7 [ERROR] WSREP: Inconsistency detected: Inconsistent by consensus on " + id + "\n"
	const ddl = "2027-01-09 17:28:41 7 [ERROR] Slave SQL: Error 'Cannot add a child row' on query. " +
		"Query: 'ALTER', Internal MariaDB error code: 1452\n"
	vote := func(errors string) string {
		return "2027-01-09 17:28:41 0 [Note] WSREP: Member 0(db2) initiates vote on " + id + ",faa26551087f6d1c: " + errors + "\n"
	}
	for log, want := range map[string]int{
		vote(" Error_code: 1452;") + lost: 1452,
		vote(" Cannot delete or update a parent row: a foreign key constraint fails, Error_code: 1451;") + lost: 1451,
		vote(" Error_code: 1452;"):                                     0,
		vote(" Error_code: 1452;") + vote(" Error_code: 1032;") + lost: 0,
		ddl + vote(" Error_code: 1452;") + lost:                        0,
	} {
		if got := orderErrorOfLostVote(log); got != want {
			t.Errorf("got %v for:\n%s", got, log)
		}
	}
}
