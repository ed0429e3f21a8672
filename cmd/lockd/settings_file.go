package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"lockd/internal/product/safefile"
)

// maxSettingsMiB bounds the configuration file.
const maxSettingsMiB = 1

// readFile reads the settings of a YAML file as people save it: in UTF-8 or, with its byte-order mark, UTF-16, with any
// line ends, tabs and no-break spaces. A key may be written in capitals and with underscores. An error names its line.
func readFile(path string, known []string) (map[string]*yaml.Node, error) {
	content, err := safefile.Read(path, maxSettingsMiB)
	if err != nil {
		return nil, usageError("configuration: %w", err)
	}
	text := decodeText(content)
	for i, line := range text {
		text[i] = tidyLine(line, known)
	}
	root, err := parseSettings(strings.Join(text, "\n"))
	if err != nil {
		return nil, usageError("configuration %s: %w", path, syntaxError{explainLine(text, err)})
	}
	keys := map[string]*yaml.Node{}
	for i := 0; i < len(root.Content); i += 2 {
		key, value := root.Content[i], root.Content[i+1]
		name := settingKey(key.Value)
		if name == configSetting || !slices.Contains(known, name) {
			return nil, usageError("configuration %s, line %d: the key %q is not known to lockd%s", path, key.Line, key.Value, suggestion("", name, known))
		}
		if before, twice := keys[name]; twice {
			return nil, usageError("configuration %s, line %d: %s is already set in line %d", path, key.Line, name, before.Line)
		}
		keys[name] = value
	}
	return keys, nil
}

// syntaxError may quote any line of the file.
type syntaxError struct{ error }

func settingKey(key string) string { return strings.ToLower(strings.ReplaceAll(key, "_", "-")) }

// decodeText splits a file into lines of UTF-8. Invalid bytes become replacement characters, which are harmless in a
// comment, and refused in a value.
func decodeText(content []byte) []string {
	for mark, order := range map[string]binary.ByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian} {
		if rest, is := bytes.CutPrefix(content, []byte(mark)); is {
			units := make([]uint16, len(rest)/2)
			for i := range units {
				units[i] = order.Uint16(rest[2*i:])
			}
			content = []byte(string(utf16.Decode(units)))
		}
	}
	text := strings.ToValidUTF8(strings.TrimPrefix(string(content), "\ufeff"), string(utf8.RuneError))
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
}

// keyAndRest matches a line that begins with a key.
var keyAndRest = regexp.MustCompile(`^( *)([A-Za-z][A-Za-z0-9_-]*)[\s\pZ]*:[\s\pZ]*(.*)$`)

// tidyLine replaces all kinds of blanks before and around a key by plain ones, and puts one after its colon.
func tidyLine(line string, known []string) string {
	text := strings.TrimLeftFunc(line, unicode.IsSpace)
	indentation := utf8.RuneCountInString(line) - utf8.RuneCountInString(text)
	line = strings.Repeat(" ", indentation) + text
	if parts := keyAndRest.FindStringSubmatch(line); parts != nil && slices.Contains(known, settingKey(parts[2])) {
		return parts[1] + parts[2] + ": " + parts[3]
	}
	return line
}

var errNoKeys = errors.New("settings are written as key: value, one a line")

// parseSettings returns the map of a file's only document. A file may be empty.
func parseSettings(text string) (*yaml.Node, error) {
	settings := &yaml.Node{}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return settings, nil
		}
		if err != nil {
			return nil, err
		}
		root := document.Content[0]
		switch {
		case root.Kind == yaml.ScalarNode && root.Value == "": // nothing but comments
		case root.Kind != yaml.MappingNode:
			return nil, errNoKeys
		case len(settings.Content) > 0:
			return nil, atLine(root.Line, "a second document begins here; put all settings into one, without a line --- between them")
		default:
			settings = root
		}
	}
}

// assignment is a setting as TOML, INI and shells write it, and section the head of a section in TOML and INI.
var (
	assignment = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9_-]*)\s*=\s*(.*)$`)
	section    = regexp.MustCompile(`^\[[A-Za-z][A-Za-z0-9_.-]*\]$`)
)

// explainLine names the first line that is written in another format, if there is one: the parser tends to blame a
// later one.
func explainLine(lines []string, err error) error {
	for i, line := range lines {
		line = strings.TrimSpace(line)
		if parts := assignment.FindStringSubmatch(line); parts != nil {
			return atLine(i+1, "write %s: %s in place of %s", parts[1], parts[2], line)
		}
		if section.MatchString(line) {
			return atLine(i+1, "%s begins a section, but the file has no sections; settings are written as key: value", line)
		}
		if strings.HasPrefix(line, "```") {
			return atLine(i+1, "%s is a Markdown code fence; remove it", line)
		}
	}
	if !strings.Contains(err.Error(), "line ") { // the parser names no line if it means the first
		return atLine(1, "%w", err)
	}
	return err
}

func atLine(line int, format string, arguments ...any) error {
	return fmt.Errorf("line %d: "+format, append([]any{line}, arguments...)...)
}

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

// plainText refuses characters that would go unnoticed in a value.
func plainText(value string) (string, error) {
	value = strings.TrimSpace(value) // no-break spaces, too
	first, _ := utf8.DecodeRuneInString(value)
	switch {
	case strings.ContainsRune(value, utf8.RuneError):
		return "", fmt.Errorf("%q is not UTF-8: save the file in that encoding", value)
	case strings.ContainsRune("“”„‟«»‘’‚‛", first):
		return "", fmt.Errorf("%s is in typographic quotes, which would be part of the value: write \"…\", or no quotes", value)
	}
	return value, nil
}
