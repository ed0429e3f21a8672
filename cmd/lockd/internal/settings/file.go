package settings

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"lockd/cmd/lockd/internal/exit"
	"lockd/cmd/lockd/internal/syntax"
	"lockd/internal/sys/safefile"
	"lockd/internal/sys/utf8text"
	"lockd/internal/sys/yamlfile"
)

// maxSettingsMiB bounds the configuration file.
const maxSettingsMiB = 1

// readFile reads the settings of a YAML file, which may be empty. A key may be written in capitals and with
// underscores. An error names its line.
func readFile(path string, known []string) (map[string]*yaml.Node, error) {
	content, err := safefile.Read(path, maxSettingsMiB)
	if err != nil {
		return nil, exit.UsageError("configuration: %w", err)
	}
	root, err := yamlfile.Parse(string(utf8text.From(content)))
	switch {
	case err != nil:
		return nil, exit.UsageError("configuration %s, %w", path, SyntaxError{err})
	case root == nil:
		root = &yaml.Node{}
	case root.Kind != yaml.MappingNode:
		return nil, exit.UsageError("configuration %s, line %d: %w", path, root.Line, SyntaxError{errNoKeys})
	}
	keys := map[string]*yaml.Node{}
	for i := 0; i < len(root.Content); i += 2 {
		key, value := root.Content[i], root.Content[i+1]
		name := settingKey(key.Value)
		if name == Config || !slices.Contains(known, name) {
			return nil, exit.UsageError("configuration %s, line %d: the key %q is not known to lockd%s", path, key.Line, key.Value, syntax.Suggestion("", name, known))
		}
		if before, twice := keys[name]; twice {
			return nil, exit.UsageError("configuration %s, line %d: %s is already set in line %d", path, key.Line, name, before.Line)
		}
		keys[name] = value
	}
	return keys, nil
}

// SyntaxError may quote the file.
type SyntaxError struct{ error }

var errNoKeys = errors.New("settings are written as key: value, one a line")

func settingKey(key string) string { return strings.ToLower(strings.ReplaceAll(key, "_", "-")) }

// scalar is a YAML value in the form in which a flag takes it: a list is joined by commas.
func scalar(node *yaml.Node) (string, error) {
	switch node.Kind {
	case yaml.AliasNode:
		return scalar(node.Alias)
	case yaml.ScalarNode:
		return plainText(node.Value)
	case yaml.SequenceNode:
		items := make([]string, len(node.Content))
		for i, item := range node.Content {
			if item.Kind != yaml.ScalarNode {
				return "", fmt.Errorf("item %d is not a plain value", i+1)
			}
			text, err := plainText(item.Value)
			if err != nil {
				return "", err
			}
			items[i] = text
		}
		return strings.Join(items, ","), nil
	}
	return "", errors.New("this is a map; write a plain value, or a list of them, as in: peers: [1=10.0.0.1:7401, 2=10.0.0.2:7401]")
}

// plainText refuses characters that would go unnoticed in a value. It does not quote the value, which may be a secret.
func plainText(value string) (string, error) {
	value = strings.TrimSpace(value) // no-break spaces, too
	first, _ := utf8.DecodeRuneInString(value)
	switch {
	case strings.ContainsRune(value, utf8.RuneError):
		return "", errors.New("the value is not UTF-8: save the file in that encoding")
	case strings.ContainsRune("“”„‟«»‘’‚‛", first):
		return "", errors.New(`the value is in typographic quotes, which would be part of it: write "…", or no quotes`)
	}
	return value, nil
}
