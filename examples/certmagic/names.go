package lockdcertmagic

import (
	"crypto/sha256"
	"fmt"
	"net"
	"strings"

	"golang.org/x/net/idna"
)

// issuePrefix and a certificate's subject are the name of the lock under which certmagic obtains or renews it.
const issuePrefix = "issue_cert_"

// canonical returns one name for all spellings of a lock. certmagic names the lock of a certificate as its caller
// spelled the subject, but stores it under the subject in the signing request: bücher.example as xn--bcher-kva.example.
func canonical(name string) string {
	subject, issues := strings.CutPrefix(name, issuePrefix)
	if !issues {
		return name
	}
	if address := net.ParseIP(subject); address != nil {
		return issuePrefix + address.String()
	}
	if ascii, err := idna.ToASCII(subject); err == nil { // otherwise certmagic obtains nothing
		subject = ascii
	}
	return issuePrefix + strings.ToLower(subject)
}

// lockName returns lockd's name for a lock. It shortens names that lockd would refuse: certmagic's have up to 264
// bytes.
func lockName(name string) string {
	if name = canonical(name); len(name) <= 255 {
		return name
	}
	return fmt.Sprintf("%s %x", strings.ToValidUTF8(name[:128], ""), sha256.Sum256([]byte(name)))
}
