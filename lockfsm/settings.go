package lockfsm

import "time"

// Settings are fixed when a cluster is created, and are part of its state. Any but the zero value needs
// SettingsVersion.
type Settings struct {
	// GrantsFrom is the cluster time before which leaders propose no Acquire. A recovered cluster waits so for the
	// leases of the lost one.
	GrantsFrom time.Duration
	// Step is how many waits or grants one step ends. Zero is the default, 1,024; simulations take small steps.
	Step int
}

// SettingsVersion is the first version that has Settings.
const SettingsVersion = version6

// Configure sets the settings of the machine whose snapshot is the first one of a new cluster.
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
