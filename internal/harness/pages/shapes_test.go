//go:build unix

package pages_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const goFrame = `package main

import ("context"; "fmt"; "lockd/client")

func main() {
	ctx := context.Background()
	c, err := client.New([]string{"127.0.0.1:7400"})
	if err != nil { panic(err) }
	defer c.Close()
	{
		%s
		if err != nil { panic(err) }
	}
}`

// languages says how an example of semaphores.md becomes a program.
var languages = []struct{ name, needs, prepare, file, frame, run string }{
	{"sh", "sh", "", "main.sh", "%s", "sh main.sh"},
	{"go", "go", "", "main.go", goFrame, `go run -C "$TREE" "$PWD/main.go"`},
	{"python", "python3", "", "main.py", "import lockd\n%s", `PYTHONPATH=$TREE/clients/python python3 -B main.py`},
	{
		"ts", "npm", `"$TREE/clients/build" npm && npm install --prefix . --offline --no-audit "$TREE"/clients/dist/*.tgz`,
		"main.mts", "import * as lockd from 'lockd';\n%s",
		`"$TREE/clients/node_modules/.bin/tsc" --strict --target es2022 --module nodenext main.mts >&2 && node main.mjs`,
	},
}

// Each example runs beside another holder, so one that took an exclusive lock would not get it.
func TestShapes(t *testing.T) {
	page := readPage(t, "docs/use/semaphores.md")
	for _, language := range languages {
		t.Run(language.name, func(t *testing.T) {
			if _, err := exec.LookPath(language.needs); err != nil {
				t.Skip("SKIPPED:", err)
			}
			p := &program{directory: t.TempDir(), last: language.run, environment: []string{"TREE=" + tree}}
			require.NoError(t, p.command(language.prepare).Run())
			onBothClusters(t, func(t *testing.T, c cluster) {
				p.environment = append(c.environment, "TREE="+tree)
				run := func(heading string) string {
					_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
					source := c.localize(fmt.Sprintf(language.frame, firstBlock(t, section, language.name)))
					require.NotRegexp(t, othersServers, source)
					require.NoError(t, os.WriteFile(filepath.Join(p.directory, language.file), []byte(source), 0o644))
					return p.output(t)
				}
				require.NoError(t, c.lockd("acquire", "--ttl", "1h", "--seats", "5", "app/encoders").Run())
				reader, err := c.lockd("acquire", "--quiet", "--ttl", "1h", "--shared", "app/catalog").Output()
				require.NoError(t, err)

				printed := run("Semaphores")
				require.Equal(t, fmt.Sprintf("seat 2, token %d\n", c.latestToken(t, "app/encoders")), printed)
				require.Equal(t, "token "+string(reader), run("Shared locks"))
				printed = run("Several locks")
				first, second := c.latestToken(t, "app/accounts/7"), c.latestToken(t, "app/accounts/3")
				require.Equal(t, fmt.Sprintf("tokens %d %d\n", first, second), printed)
				require.Greater(t, first, second, "a set is acquired in the order of its names")
			})
		})
	}
}
