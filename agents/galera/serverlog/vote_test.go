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
