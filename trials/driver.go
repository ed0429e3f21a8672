package trials

import (
	"os"
	"os/exec"
	"strings"

	"lockd/internal/harness/driver"
)

// DriverError says that a driver has ended, is silent, or does not speak docs/chaos/driver.md.
type DriverError = driver.Error

// startDriver runs a shell command, which finds the members at these HTTP addresses. The variables are added to its
// environment, which must not lead it to the user's own cluster.
func startDriver(command, logFile string, addresses []string, variables ...string) (*driver.Process, error) {
	shell := exec.Command("sh", "-c", command)
	shell.Env = append(os.Environ(), "LOCKD_URLS=http://"+strings.Join(addresses, ",http://"), "LOCKD_ENDPOINTS=")
	shell.Env = append(shell.Env, variables...)
	return driver.Start(command, shell, driver.Lockd, logFile)
}

// grantsOf returns each lock that was granted for a request.
func grantsOf(r driver.Request, a driver.Answer) (all []grant) {
	if r.Names == nil {
		return []grant{{r.Name, a.Token}}
	}
	for i, name := range r.Names {
		var token decimal
		_ = token.UnmarshalJSON(a.Tokens[i]) // it never fails
		all = append(all, grant{name, uint64(token)})
	}
	return all
}
