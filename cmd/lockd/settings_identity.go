package main

import (
	"fmt"
	"os"

	"github.com/spf13/pflag"
)

// replacedIdentity returns a warning if --config names a file with an identity, and a variable gives the command
// another one. Call it while flags has only what was typed.
func (s *source) replacedIdentity(flags *pflag.FlagSet) []string {
	if !flags.Changed(configSetting) || s.text("credential-file")+s.text("tls-cert") == "" {
		return nil
	}
	for _, name := range []string{"credential-file", "tls-cert"} { // in the order in which servers look for an identity
		inFile, inVariable := s.expandPaths(flags.Lookup(name), s.text(name)), s.variables[name]
		switch {
		case flags.Changed(name):
			return nil
		case inVariable != "" && !isSameFile(inVariable, inFile):
			return []string{fmt.Sprintf("the variable %s replaces the identity in %s with that of %s",
				variable(name), s.file, inVariable)}
		case inFile != "":
			return nil
		}
	}
	return nil
}

func isSameFile(one, another string) bool {
	first, _ := os.Stat(one) // nil after an error, which is the same as no other
	second, _ := os.Stat(another)
	return one == another || os.SameFile(first, second)
}
