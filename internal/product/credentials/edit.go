package credentials

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// listItem is a new item for one of the lists in a rules file. It is inserted as text, because the YAML encoder would
// drop blank lines and move comments.
type listItem struct {
	list   string
	fields []string // each as key: value, with a value that is also JSON
}

var (
	lineEnd = regexp.MustCompile(`\r\n|\r|\n`)
	// noContent matches a blank line, a comment, or the end of a document.
	noContent = regexp.MustCompile(`^[\s\pZ]*(#|$)|^(---|\.\.\.)`)
)

// appendTo returns a text with the item. If the text has an unusual layout, the result may be wrong.
func (i listItem) appendTo(text string) string {
	root, err := parseDocument(validText(text))
	if err != nil {
		return text
	}
	return strings.Join(i.insert(splitLines(text), root), cmp.Or(lineEnd.FindString(text), "\n"))
}

func (i listItem) insert(lines []string, root *yaml.Node) []string {
	list, end := findList(root, i.list, len(lines))
	for end > 0 && noContent.MatchString(lines[end-1]) { // such comments belong to what follows
		end--
	}
	margin := indentationAt(lines, root)
	switch {
	case list == nil && root.Style&yaml.FlowStyle != 0:
		return insertInBrackets(lines, root, fmt.Sprintf("%q: [%s]", i.list, i.inline()))
	case list == nil:
		return slices.Insert(lines, end, append([]string{"", margin + i.list + ":"}, i.block(margin+"  ")...)...)
	case list.Style&yaml.FlowStyle != 0:
		return insertInBrackets(lines, list, i.inline())
	case len(list.Content) == 0:
		return slices.Insert(lines, end, i.block(margin+"  ")...)
	}
	return slices.Insert(lines, end, append([]string{""}, i.block(indentationAt(lines, list))...)...)
}

// findList returns the value of a key, or nil, and the number of lines before the next key or the end.
func findList(root *yaml.Node, key string, lines int) (list *yaml.Node, end int) {
	for pair := range slices.Chunk(root.Content, 2) {
		if list != nil {
			return list, min(lines, pair[0].Line-1)
		}
		if strings.EqualFold(strings.TrimSpace(pair[0].Value), key) {
			list = pair[1]
		}
	}
	return list, lines
}

// inline returns JSON, so that a file in JSON stays one.
func (i listItem) inline() string {
	members := make([]string, len(i.fields))
	for n, field := range i.fields {
		members[n] = `"` + strings.Replace(field, ":", `":`, 1)
	}
	return "{" + strings.Join(members, ", ") + "}"
}

func (i listItem) block(indentation string) []string {
	return strings.Split(indentation+"- "+strings.Join(i.fields, "\n"+indentation+"  "), "\n")
}

// lineOf returns the index of a node's line. The parser also counts some rare characters as line ends.
func lineOf(node *yaml.Node, lines []string) int { return min(node.Line, len(lines)) - 1 }

func indentationAt(lines []string, node *yaml.Node) string {
	line := lines[lineOf(node, lines)]
	return strings.TrimSuffix(line, strings.TrimLeftFunc(line, unicode.IsSpace))
}

// insertInBrackets puts a text after the bracket with which a node begins.
func insertInBrackets(lines []string, node *yaml.Node, text string) []string {
	if len(node.Content) > 0 {
		text += ", "
	}
	characters := strings.Split(lines[lineOf(node, lines)], "")
	lines[lineOf(node, lines)] = strings.Join(slices.Insert(characters, min(node.Column, len(characters)), text), "")
	return lines
}
