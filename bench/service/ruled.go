package service

// Credential is the bearer credential of one client of lockd.
type Credential struct {
	Text string
	File string // has the text
}

// WithRules returns lockd with a file of access rules, and a credential for each connection that is opened at a time.
func (s *System) WithRules(file string, credentials []Credential) *System {
	other := *s
	other.rules, other.credentials = file, credentials
	return &other
}

// Credential returns what a connection shows, by its index in its group. Without access rules it is empty.
func (c *Cluster) Credential(connection int) Credential {
	if c.System.rules == "" {
		return Credential{}
	}
	return c.System.credentials[connection]
}
