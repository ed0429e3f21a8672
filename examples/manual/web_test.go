//go:build unix

package pages_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/testkit/fixture"
)

// Each frame serves its recipe, and prints its port. Its work prints a line, waits for a line on standard input, and
// returns more than the buffers of a connection hold.
const (
	pythonWebFrame = `import socket, sys, uvicorn
def work(video):
    print("working", flush=True)
    sys.stdin.readline()
    return bytes(32 << 20)
%s
listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
uvicorn.Server(uvicorn.Config(app, log_level="warning")).run([listener])`

	fastAPIFrame = `%s
from fastapi.responses import StreamingResponse
app.post("/videos/{video}", dependencies=app.router.routes.pop().dependencies)(
    lambda video: StreamingResponse(iter([work(video), b"end"])))`

	djangoFrame = `%s
import django.conf, django.core.asgi, django.urls
encode, urlpatterns = work, [django.urls.path("videos/<video>", view)]
django.conf.settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])
app = django.core.asgi.get_asgi_application()`

	expressFrame = `import { once } from "node:events"; import express from "express"; import * as lockd from "lockd";
const app = express();
async function encode() { console.log("working"); await once(process.stdin, "data"); return Buffer.alloc(32 << 20); }
%s
const server = app.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));`

	goWebFrame = `package main
import ("context"; "fmt"; "net"; "net/http"; "lockd/client")
func encode(context.Context) ([]byte, error) { fmt.Println("working"); fmt.Scanln(); return make([]byte, 32<<20), nil }
func main() {
	c, err := client.FromEnvironment()
	if err != nil { panic(err) }
	http.HandleFunc("POST /videos/{video}", func(w http.ResponseWriter, r *http.Request) { %s })
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil { panic(err) }
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	panic(http.Serve(listener, nil))
}`
)

// webRecipes names the first block of a language after some text of a page, and says how it becomes a server.
var webRecipes = []struct{ name, page, after, language, needs, file, frame, build, run string }{
	{
		"FastAPI", "clients/python/README.md", "**With FastAPI,**", "py", os.Getenv("WEB_PYTHON"),
		"main.py", fmt.Sprintf(pythonWebFrame, fastAPIFrame), "", `"$WEB_PYTHON" -B main.py`,
	},
	{
		"Django", "clients/python/README.md", "Django cancels", "py", os.Getenv("WEB_PYTHON"),
		"main.py", fmt.Sprintf(pythonWebFrame, djangoFrame), "", `"$WEB_PYTHON" -B main.py`,
	},
	{
		"Express", "clients/typescript/README.md", "such as Express", "mjs", "npm", "main.mjs", expressFrame,
		`"$TREE/clients/build" npm &&
		npm install --prefix . --no-audit --ignore-scripts express@5.3.0 "$TREE"/clients/dist/*.tgz`, "node main.mjs",
	},
	{
		"Go", "docs/use/go.md", "## In an HTTP handler", "go", "go", "main.go", goWebFrame,
		`go build -C "$TREE" -o "$PWD/main" "$PWD/main.go"`, "./main",
	},
}

func TestWebRecipesHoldTheLockExactlyForTheirWork(t *testing.T) {
	for _, recipe := range webRecipes {
		t.Run(recipe.name, func(t *testing.T) {
			if _, err := exec.LookPath(recipe.needs); err != nil {
				t.Skip("SKIPPED: it needs npm, or in WEB_PYTHON a Python with FastAPI, Django and uvicorn:", err)
			}
			c := startDev(t)
			p := &program{directory: t.TempDir()}
			p.environment = append(c.environment, "TREE="+tree, "PYTHONPATH="+tree+"/clients/python")
			_, text, _ := strings.Cut(readPage(t, recipe.page), recipe.after)
			source := fmt.Sprintf(recipe.frame, firstBlock(t, text, recipe.language))
			require.NoError(t, os.WriteFile(filepath.Join(p.directory, recipe.file), []byte(source), 0o644))
			require.NoError(t, p.command(recipe.build).Run())
			testCallers(t, c, p.command("exec "+recipe.run))
		})
	}
}

// testCallers has one caller disconnect during the work, and another one stop reading its response.
func testCallers(t *testing.T, c cluster, command *exec.Cmd) {
	finish, err := command.StdinPipe()
	require.NoError(t, err)
	server := fixture.StartChild(t, command, 5*time.Minute)
	address := "127.0.0.1:" + server.Line()
	call := func() net.Conn {
		conn, err := net.Dial("tcp", address)
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		fmt.Fprint(conn, "POST /videos/7 HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n")
		require.Equal(t, "working", server.Line())
		return conn
	}
	lock := func(wait string) error { return c.lockd("lock", "--wait", wait, "app/video/7", "--", "true").Run() }

	call().Close()
	require.Error(t, lock("2s"), "the lock is free although the work goes on")
	_, _ = io.WriteString(finish, "\n")

	stalled := call()
	_, _ = io.WriteString(finish, "\n")
	status, _ := bufio.NewReader(stalled).ReadString('\n')
	require.Contains(t, status, "200")
	require.NoError(t, lock("20s"), "a caller that does not read keeps the lock")
}
