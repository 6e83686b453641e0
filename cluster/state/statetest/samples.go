package statetest

import (
	"errors"

	"holdfast/cluster/state"
)

// SampleTables implements [state.Source].
func (m *Machine) SampleTables(skip, count int) (sums map[string]string, hasMore bool, err error) {
	return m.ownSample(state.TableSamples(skip / count))
}

// SampleColumns implements [state.Source].
func (m *Machine) SampleColumns(table string) (map[string]string, error) {
	sums, _, err := m.ownSample(state.ColumnSamples(table))
	return sums, err
}

func (m *Machine) ownSample(q state.Question) (sums map[string]string, hasMore bool, err error) {
	if m.Sample == nil {
		return nil, false, nil
	}
	s := m.Sample(m.Node, q)
	if s.Error != "" {
		err = errors.New(s.Error)
	}
	return s.Sums, s.HasMore, err
}
