package compat

import (
	"bytes"
	"compress/gzip"
	"errors"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// rootAPIFile is the file of a baseline's api directory that describes the root module.
const rootAPIFile = "lockd.gz"

// findModules returns the directory of each module under root, by the name of the module's file in a baseline.
func findModules(root string) (map[string]string, error) {
	modules := map[string]string{}
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains([]string{".git", "node_modules", "testdata"}, entry.Name()) && entry.IsDir():
			return fs.SkipDir
		case entry.Name() == "go.mod":
			name := strings.ReplaceAll(filepath.Join("lockd", filepath.Dir(path)), "/", "-")
			modules[name+".gz"] = filepath.Join(root, filepath.Dir(path))
		}
		return nil
	})
	return modules, err
}

// exportAPI returns the merged API of the module in directory as compressed export data, or nil if the module has no
// importable package.
func exportAPI(directory string) ([]byte, error) {
	importable, err := loadImportable(directory)
	if err != nil || len(importable) == 0 {
		return nil, err
	}
	var data bytes.Buffer
	compressor := gzip.NewWriter(&data)
	// With an empty file set, the data contains no positions and therefore no paths.
	err = errors.Join(gcexportdata.Write(compressor, token.NewFileSet(), merge(importable)), compressor.Close())
	return data.Bytes(), err
}

// loadImportable returns the packages of the module in directory that other modules can import, with their types. It
// lists the packages first, so that commands and their dependencies need not be compiled.
func loadImportable(directory string) ([]*packages.Package, error) {
	listed, err := load(directory, packages.NeedName|packages.NeedFiles, "./...")
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, p := range listed {
		if p.Name != "main" && len(p.GoFiles) > 0 && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			paths = append(paths, p.PkgPath)
		}
	}
	if len(paths) == 0 {
		return nil, nil
	}
	return load(directory, packages.NeedName|packages.NeedTypes|packages.NeedModule, paths...)
}

// load loads packages for one fixed platform, so that a baseline is the same on every machine.
func load(directory string, mode packages.LoadMode, patterns ...string) ([]*packages.Package, error) {
	config := &packages.Config{Dir: directory, Mode: mode, Env: append(os.Environ(), "GOOS=linux", "GOARCH=amd64")}
	loaded, err := packages.Load(config, patterns...)
	for _, p := range loaded {
		for _, problem := range p.Errors {
			err = errors.Join(err, problem)
		}
	}
	return loaded, err
}
