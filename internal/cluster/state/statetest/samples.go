package statetest

// SampleTables implements [state.Source].
func (m *Machine) SampleTables(skip, _ int) (sums map[string]string, hasMore bool, err error) {
	if m.Sample == nil {
		return nil, false, nil
	}
	return m.Sample(skip)
}
