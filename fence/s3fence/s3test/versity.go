package s3test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"go/build"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"lockd/internal/harness/freeport"
)

// Versity starts versitygw, from PATH or GOPATH/bin, on a temporary directory. On Linux the server also exits if the
// test is killed. If it is not installed, the test is skipped.
func Versity(t testing.TB) Server {
	t.Helper()
	program, address := findVersity(t), freeAddress(t)
	server := Server{URL: "http://" + address, Key: "key", Secret: rand.Text()}
	process := exec.Command(program, "--port", address, "--quiet", "--keep-alive", "posix", t.TempDir())
	process.Env = []string{"ROOT_ACCESS_KEY=" + server.Key, "ROOT_SECRET_KEY=" + server.Secret}
	var output bytes.Buffer
	process.Stdout, process.Stderr = &output, &output
	endWithParent(process)
	if err := process.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = process.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		_ = process.Process.Kill()
		<-ended
	})
	if !awaitListener(address, ended) {
		t.Fatalf("versitygw has ended (%v):\n%s", process.ProcessState, &output)
	}
	return server
}

func findVersity(t testing.TB) string {
	t.Helper()
	names := []string{"versitygw"}
	for _, root := range filepath.SplitList(build.Default.GOPATH) {
		names = append(names, filepath.Join(root, "bin", "versitygw"))
	}
	for _, name := range names {
		if program, err := exec.LookPath(name); err == nil {
			return program
		}
	}
	const reason = "versitygw is not installed: go install github.com/versity/versitygw/cmd/versitygw@v1.8.0"
	fmt.Fprintf(os.Stderr, "SKIPPED %s: %s\n", t.Name(), reason) // what Skip says is shown only with -v
	t.Skip(reason)
	return ""
}

func freeAddress(t testing.TB) string {
	t.Helper()
	addresses, err := freeport.Addresses(1)
	if err != nil {
		t.Fatal(err)
	}
	return addresses[0]
}

// awaitListener reports whether the address accepts a connection before the server has exited.
func awaitListener(address string, ended <-chan struct{}) bool {
	for {
		if connection, err := net.Dial("tcp", address); err == nil {
			connection.Close()
			return true
		}
		select {
		case <-ended:
			return false
		case <-time.After(10 * time.Millisecond):
		}
	}
}
