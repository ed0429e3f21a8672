package main

import (
	"flag"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/cmd/lockd/internal/clitest"
	"lockd/cmd/lockd/internal/setup"
)

var python = flag.String("python", "", "also connect with curl, Node.js and this Python")

// The programs take the arguments ADDRESS CA CERTIFICATE KEY, and make a request that needs a client certificate.
const (
	curlProgram = `exec curl -sS --fail --noproxy '*' --cacert "$2" --cert "$3" --key "$4" "https://$1/metrics"`

	// Strict verification is the default from Python 3.13 on.
	pythonProgram = `
import ssl, sys, lockd
address, ca, certificate, key = sys.argv[1:]
tls = ssl.create_default_context(cafile=ca)
tls.verify_flags |= ssl.VERIFY_X509_STRICT
tls.load_cert_chain(certificate, key)
with lockd.lock("app/python", urls=address, tls=tls):
    pass`

	nodeProgram = `
const [ca, cert, key] = process.argv.slice(2).map((file) => fs.readFileSync(file));
https.get("https://" + process.argv[1] + "/metrics", { ca, cert, key }, (response) => {
  assert.equal(response.statusCode, 200);
  response.resume();
});`
)

// serveFromSetup starts a cluster of one member from the files of lockd setup. It returns their directory, and the
// ports for gRPC and HTTP.
func serveFromSetup(t *testing.T) (directory, grpcPort, httpPort string) {
	into, free := t.TempDir(), clitest.FreeAddresses(t, 3)
	require.Zero(t, lockd(nil, "setup", "127.0.0.1", "--extra-hosts", "localhost", "--into", into).code)
	prepare(t, "serve", "--config", filepath.Join(into, "member-1", setup.ConfigName), "--data", t.TempDir(),
		"--peer-listen", free[0], "--listen", free[1], "--http-listen", free[2]).run()
	bootstrap(t, into, "--endpoints", free[1])
	_, grpcPort, _ = net.SplitHostPort(free[1])
	_, httpPort, _ = net.SplitHostPort(free[2])
	return into, grpcPort, httpPort
}

// bootstrap runs lockd init as the administrator of a directory from lockd setup.
func bootstrap(t *testing.T, directory string, flags ...string) {
	config := filepath.Join(directory, setup.Administrator, setup.ConfigName)
	got := lockd(nil, append([]string{"init", "--config", config, "--timeout", deadline.String()}, flags...)...)
	require.Zero(t, got.code, got.errors)
}

func TestClientsAcceptTheCertificatesOfSetup(t *testing.T) {
	t.Parallel()
	into, grpcPort, httpPort := serveFromSetup(t)
	directory := filepath.Join(into, setup.ExampleApplication)
	hosts := []string{"127.0.0.1", "localhost"}
	for _, host := range hosts {
		got := lockd(nil, "acquire", "app/"+host, "--config", filepath.Join(directory, setup.ConfigName),
			"--endpoints", host+":"+grpcPort, "--timeout", deadline.String())
		require.Zero(t, got.code, got.errors)
	}
	if *python == "" {
		return
	}
	library, err := filepath.Abs("../../clients/python")
	require.NoError(t, err)
	files := []string{"member-ca.pem", "client.pem", "client.key"}
	for _, program := range [][]string{
		{"sh", "-c", curlProgram, "curl"}, {*python, "-B", "-c", pythonProgram}, {"node", "--eval", nodeProgram},
	} {
		for _, host := range hosts {
			command := exec.CommandContext(within(t), program[0], slices.Concat(program[1:], []string{host + ":" + httpPort}, files)...)
			command.Dir, command.Env = directory, append(os.Environ(), "PYTHONPATH="+library)
			output, err := command.CombinedOutput()
			require.NoError(t, err, "%s at %s: %s", program[0], host, output)
		}
	}
}
