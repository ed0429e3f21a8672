package access

import (
	"slices"
	"strings"
)

// Prefixes stand for the names that begin with one of them. They are sorted, and none begins with another. So their
// ranges of names don't overlap, and come in the order of the names. They must not be changed.
type Prefixes []string

// newPrefixes takes over a list of any prefixes.
func newPrefixes(list []string) Prefixes {
	slices.Sort(list)
	kept := list[:0]
	for _, prefix := range list {
		if len(kept) == 0 || !strings.HasPrefix(prefix, kept[len(kept)-1]) {
			kept = append(kept, prefix)
		}
	}
	return kept
}

// Cover reports whether a name begins with one of the prefixes.
func (p Prefixes) Cover(name string) bool {
	at, found := slices.BinarySearch(p, name)
	return found || at > 0 && strings.HasPrefix(name, p[at-1])
}

// From leaves out the prefixes whose names all come before a name.
func (p Prefixes) From(name string) Prefixes {
	at, found := slices.BinarySearch(p, name)
	if !found && at > 0 && strings.HasPrefix(name, p[at-1]) {
		at--
	}
	return p[at:]
}

// within returns the part of the names that begins with a prefix.
func (p Prefixes) within(prefix string) Prefixes {
	if p.Cover(prefix) {
		return Prefixes{prefix}
	}
	rest := p.From(prefix)
	end := 0
	for end < len(rest) && strings.HasPrefix(rest[end], prefix) {
		end++
	}
	return rest[:end]
}
