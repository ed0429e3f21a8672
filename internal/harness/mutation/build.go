package mutation

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockd/internal/harness/testbed"
)

// program is a binary with a mutant in it: chaos, or the tests of the mutant's package.
type program struct {
	path    string
	variant int // selects the mutant in a shared binary; 0 in a binary that was built for it alone
}

func (p program) command(ctx context.Context, arguments ...string) *exec.Cmd {
	command := testbed.Command(ctx, p.path, arguments...)
	command.Env = append(os.Environ(), fmt.Sprintf("%s=%d", selectorVariable, p.variant))
	return command
}

// buildShared builds as many of the mutants as it can into shared binaries, and returns their programs by name. It
// tells progress why each of the others has to be built alone, which reports the error if the patch is at fault.
func buildShared(root, scratch string, mutants []Mutant, progress io.Writer) map[string]program {
	var variants []variant
	for i, m := range mutants {
		v, err := newVariant(root, m, i+1)
		if err != nil {
			fmt.Fprintf(progress, "%s is built alone: %v\n", m.Name, err)
			continue
		}
		variants = append(variants, v)
	}
	for len(variants) > 0 {
		programs, err := buildVariants(root, scratch, variants)
		if err == nil {
			fmt.Fprintf(progress, "%d of %d mutants were built together\n", len(programs), len(mutants))
			return programs
		}
		variants = withoutCulprits(variants, err, progress)
	}
	return nil
}

// withoutCulprits returns the variants that a compiler error does not name, or none if it names no variant.
func withoutCulprits(variants []variant, err error, progress io.Writer) []variant {
	rest := slices.DeleteFunc(slices.Clone(variants), func(v variant) bool {
		culprit := strings.Contains(err.Error(), copyFile(v.number))
		if culprit {
			fmt.Fprintf(progress, "%s is built alone: it does not compile beside the others\n", v.mutant.Name)
		}
		return culprit
	})
	if len(rest) == len(variants) {
		fmt.Fprintf(progress, "each mutant is built alone, because together %v\n", err)
		return nil
	}
	return rest
}

// buildVariants builds each binary that the variants need once, with all of them in it.
func buildVariants(root, scratch string, variants []variant) (map[string]program, error) {
	overlay, err := writeOverlay(root, scratch, combine(variants))
	if err != nil {
		return nil, err
	}
	programs, binaries := map[string]program{}, map[target]string{}
	for _, v := range variants {
		t := v.mutant.target()
		if binaries[t] == "" {
			binaries[t] = filepath.Join(scratch, fmt.Sprintf("binary-%d", len(binaries)))
			if err := t.build(context.Background(), root, overlay, binaries[t]); err != nil {
				return nil, err
			}
		}
		programs[v.mutant.Name] = program{binaries[t], v.number}
	}
	return programs, nil
}

// buildAlone builds a binary with only this mutant in it.
func buildAlone(root, scratch string, m Mutant) (program, error) {
	sources, err := m.Apply(root)
	if err != nil {
		return program{}, err
	}
	overlay, err := writeOverlay(root, scratch, sources)
	if err != nil {
		return program{}, err
	}
	binary := filepath.Join(scratch, "binary")
	return program{path: binary}, m.target().build(context.Background(), root, overlay, binary)
}

// target is what has to be built to search for a mutant.
type target struct {
	folder string // of a package
	tests  bool   // its tests instead of its main function
}

func (m Mutant) target() target {
	if m.command == "test" {
		return target{m.Package(), true}
	}
	return target{"cmd/chaos", false}
}

// build writes the binary. An empty overlay builds the tree as it is.
func (t target) build(ctx context.Context, root, overlay, binary string) error {
	verb := []string{"build"}
	if t.tests {
		verb = []string{"test", "-c", "-vet=off"}
	}
	// Linking takes half the time without the tables for debuggers.
	build := testbed.Command(ctx, "go", append(verb, "-ldflags", "-s -w", "-overlay", overlay, "-o", binary, ".")...)
	build.Dir, build.WaitDelay = filepath.Join(root, t.folder), time.Second
	build.Env = append(build.Environ(), "GOTMPDIR="+filepath.Dir(binary)) // a go that is killed leaves its files behind
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("it does not build: %w\n%s", err, output)
	}
	return nil
}

// writeOverlay writes sources below scratch, and returns the file that makes the go command read them instead of those
// below root.
func writeOverlay(root, scratch string, sources map[string]string) (string, error) {
	if err := os.MkdirAll(scratch, 0o755); err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, content := range sources {
		file := filepath.Join(scratch, fmt.Sprintf("%d-%s", len(replace), filepath.Base(name)))
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			return "", err
		}
		replace[filepath.Join(root, name)] = file
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(scratch, "overlay.json")
	return path, os.WriteFile(path, list, 0o644)
}

func moduleRoot() (string, error) {
	file, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOMOD: %w", err)
	}
	return filepath.Dir(strings.TrimSpace(string(file))), nil
}
