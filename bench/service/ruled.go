package service

// Credential is the bearer credential of one client of lockd.
type Credential struct {
	Text string
	File string // has the text
}

// WithRules returns lockd with a file of access rules.
func (s *System) WithRules(file string) *System {
	other := *s
	other.rules = file
	return &other
}

// WithCredentials returns lockd with a credential for each connection that is opened at a time.
func (s *System) WithCredentials(credentials []Credential) *System {
	other := *s
	other.credentials = credentials
	return &other
}

// Credential returns what a connection shows, by its index in its group. It is empty if the system has no credentials.
func (c *Cluster) Credential(connection int) Credential {
	if c.System.credentials == nil {
		return Credential{}
	}
	return c.System.credentials[connection]
}
