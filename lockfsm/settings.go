package lockfsm

import "time"

// Settings are fixed when a cluster is created, and are part of its state. Settings other than the zero value need
// cluster version 6.
type Settings struct {
	// GrantsFrom is the cluster time before which leaders propose no Acquire. A recovered cluster uses it to wait until
	// the leases of the lost cluster have run out.
	GrantsFrom time.Duration
	// Step limits how many waits or grants one Close, Expire or Clock entry ends; later entries end the rest. Other
	// kinds of entries do less work: see "Work in steps" in the package's overview. Zero means the default of 1,024.
	// Simulations use smaller values.
	Step int
}

// SettingsVersion is the first version that has Settings.
const SettingsVersion = version6

// Configure sets the machine's settings. Call it only while creating a cluster, on the machine from which the cluster's
// first snapshot is taken.
func (m *Machine) Configure(s Settings) {
	m.settings = s
	assert(m.validSettings() && m.totals.grants == 0, "settings are valid, and set before the first grant")
}

// Settings returns what Configure has set.
func (m *Machine) Settings() Settings { return m.settings }

func (m *Machine) validSettings() bool {
	s := m.settings
	return s == Settings{} ||
		m.version >= SettingsVersion && 0 <= s.GrantsFrom && s.GrantsFrom <= maxTime && 0 <= s.Step && s.Step <= defaultStep
}
