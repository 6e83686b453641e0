package statetest

// NoRoom is the content of a directory in [Machine.Files] whose file system is full.
const NoRoom = "no room"

// IsFull implements [state.Source].
func (m *Machine) IsFull(directory string) bool { return m.Files[directory].Text == NoRoom }
