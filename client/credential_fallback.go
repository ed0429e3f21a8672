package client

import "sync"

// fallback keeps the credential that a file had before its present one. A file may get a JWT of a new signing key
// before the members have that key, while the earlier JWT is still valid. A server that has refused the present
// credential is shown the earlier one, until that is refused too.
type fallback struct {
	mutex    sync.Mutex
	accepted string          // the last credential that a server has accepted
	earlier  string          // empty: there is none
	refusers map[string]bool // the addresses at which the present credential was refused
}

// replaced is called when the file no longer has a credential.
func (f *fallback) replaced(before string) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.refusers = nil; f.accepted == before {
		f.earlier = before
	}
}

// shownAt returns the credential for an address.
func (f *credentialFile) shownAt(address string) string {
	if f == nil {
		return ""
	}
	f.fallback.mutex.Lock()
	defer f.fallback.mutex.Unlock()
	if f.fallback.earlier != "" && f.fallback.refusers[address] {
		return f.fallback.earlier
	}
	return f.cached()
}

func (f *credentialFile) noteAccepted(credential string) {
	if f == nil || credential != f.cached() {
		return
	}
	f.fallback.mutex.Lock()
	defer f.fallback.mutex.Unlock()
	f.fallback.accepted = credential
}

func (f *credentialFile) noteRefused(credential, address string) {
	f.fallback.mutex.Lock()
	defer f.fallback.mutex.Unlock()
	switch b := &f.fallback; {
	case credential == b.earlier && b.refusers[address]:
		if delete(b.refusers, address); len(b.refusers) == 0 { // otherwise another server may still need it
			b.earlier = ""
		}
	case credential == f.cached() && b.refusers == nil:
		b.refusers = map[string]bool{address: true}
		if b.earlier != "" {
			f.logger.Warn("a server refuses the new credential, trying the earlier one", "server", address)
		}
	case credential == f.cached():
		b.refusers[address] = true
	}
}
