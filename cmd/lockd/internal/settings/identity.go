package settings

import (
	"fmt"

	"github.com/spf13/pflag"
)

// replacedIdentity returns a warning if --config names a file with an identity, and a variable gives the command
// another one. It does not quote the variable, which may be the credential itself. Call it while flags has only what
// was typed.
func (s *source) replacedIdentity(flags *pflag.FlagSet) []string {
	if !flags.Changed(Config) || s.text("credential-file")+s.text("tls-cert") == "" {
		return nil
	}
	for _, name := range []string{"credential-file", "tls-cert"} { // in the order in which servers look for an identity
		inFile, inVariable := s.expandPaths(flags.Lookup(name), s.text(name)), s.variables[name]
		switch {
		case flags.Changed(name):
			return nil
		case inVariable != "" && !IsSameFile(inVariable, inFile):
			return []string{fmt.Sprintf("the variable %s replaces the identity in %s", Variable(name), s.file)}
		case inFile != "":
			return nil
		}
	}
	return nil
}
