package credentials

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const noRules = "the file has no rules; is it completely written?"

// parseDocument returns the root of the only YAML document in a text.
func parseDocument(text string) (*yaml.Node, error) {
	lines := tidyLines(text)
	var root *yaml.Node
	for decoder := yaml.NewDecoder(strings.NewReader(strings.Join(lines, "\n"))); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, errors.New("line 1: " + noRules)
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, explainSyntax(splitLines(text), err)
		case isNull(document.Content[0]): // nothing but comments
		case root != nil:
			return nil, at(&document, "a second document begins here; remove the line ---")
		default:
			root = document.Content[0]
		}
	}
}

// splitLines splits a text at any line ends.
func splitLines(text string) []string {
	return strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n")
}

// gluedKey matches a key with a no-break space after its colon, which YAML takes for the beginning of a longer text.
var gluedKey = regexp.MustCompile(`^((?:- +)?[\w-]+:)\x{a0}+`)

// tidyLines splits a text, and puts plain spaces in place of other ones in the indentation and after a line's key.
func tidyLines(text string) []string {
	lines := splitLines(text)
	for i, line := range lines {
		rest := strings.TrimLeftFunc(line, unicode.IsSpace)
		indent := strings.Repeat(" ", utf8.RuneCountInString(line)-utf8.RuneCountInString(rest))
		lines[i] = indent + gluedKey.ReplaceAllString(rest, "$1 ")
	}
	return lines
}

// bareStar matches a value that begins with a star, which YAML takes for an alias without a name.
var bareStar = regexp.MustCompile(`^[^#"']*(?:[:-] +|[\[,] *)\*(?:$|[^\w-])`)

// These match a line that is more than a comment, by its indentation.
var (
	tabbedLine = regexp.MustCompile(`^ *\t\s*[^\s#]`)
	spacedLine = regexp.MustCompile(`^ +[^\s#]`)
)

// explainSyntax names the first line with a well-known mistake, if there is one: the parser tends to blame another.
func explainSyntax(lines []string, err error) error {
	for i, line := range lines {
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			return fmt.Errorf("line %d: this is a Markdown code fence; remove it", i+1)
		case bareStar.MatchString(line):
			return fmt.Errorf(`line %d: a value can't begin with *; write "cert:*" for all certificates, `+
				`and the prefix "" for all names`, i+1)
		}
	}
	if i := slices.IndexFunc(lines, tabbedLine.MatchString); i >= 0 && slices.ContainsFunc(lines, spacedLine.MatchString) {
		return fmt.Errorf("line %d: this line is indented with a tab, and others with spaces; use only spaces (%w)", i+1, err)
	}
	cause := strings.TrimPrefix(err.Error(), "yaml: ")
	if !strings.HasPrefix(cause, "line ") { // the parser names no line for the first one, or for a bad character
		return errors.New("line 1 or later: " + cause)
	}
	return errors.New(cause)
}

// at returns an error in the line of a node.
func at(node *yaml.Node, format string, arguments ...any) error {
	return fmt.Errorf("line %d: %w", node.Line, fmt.Errorf(format, arguments...))
}

func isNull(node *yaml.Node) bool { return node.ShortTag() == "!!null" }

// resolve returns the node that an alias stands for, or else the node itself.
func resolve(node *yaml.Node) *yaml.Node {
	if node.Kind == yaml.AliasNode {
		return node.Alias
	}
	return node
}
