package randomsql

import "testing"

func TestSeedRepeatsTheStatements(t *testing.T) {
	if first, second := New(7).Script(1000), New(7).Script(1000); first != second {
		t.Error("the same seed gives different statements")
	}
	if New(7).Script(10) == New(8).Script(10) {
		t.Error("different seeds give the same statements")
	}
}
