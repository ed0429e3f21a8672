// Package marktest has the test vectors of docs/marks.md, which the tests of every guard run.
package marktest

import (
	_ "embed"
	"encoding/json"
	"errors"
	"testing"

	"lockd/fence"
)

//go:embed vectors.json
var file []byte

// Vectors is the content of vectors.json. docs/marks.md says what its fields mean.
type Vectors struct {
	Sequences []struct {
		Name  string
		Steps []Step
	}
	Headers []struct {
		Values []string
		Token  fence.Token `json:",string"` // zero: the values are refused
	}
	Objects []struct {
		Body                     string
		Mark                     fence.Token `json:",string"` // zero: the object has no mark
		MarkNonce, DocumentNonce string
		Document                 *string // nil: it is absent
	}
	Blobs []struct {
		Document, Name string
		Token          fence.Token `json:",string"` // zero: the document names no blob
	}
}

// Step is a token that is presented to a resource, and the mark afterwards.
type Step struct {
	Token, Mark fence.Token `json:",string"`
	Stale       bool
}

// Load returns the vectors.
func Load(t testing.TB) (v Vectors) {
	err := json.Unmarshal(file, &v)
	if err != nil || min(len(v.Sequences), len(v.Headers), len(v.Objects), len(v.Blobs)) == 0 {
		t.Fatalf("vectors.json is malformed, or lacks a list: %v", err)
	}
	return v
}

// RunSequences presents the tokens of each sequence to a resource with the sequence's name. It fails the test unless
// present returns the right *fence.StaleError for each stale token, and nil for the others.
func RunSequences(t testing.TB, present func(resource string, step Step) error) {
	t.Helper()
	for _, sequence := range Load(t).Sequences {
		for _, step := range sequence.Steps {
			err := present(sequence.Name, step)
			stale, is := errors.AsType[*fence.StaleError](err)
			refused := is && *stale == fence.StaleError{Resource: sequence.Name, Token: step.Token, Highest: step.Mark}
			if step.Stale && !refused || !step.Stale && err != nil {
				t.Fatalf("%s: %+v: the error is %v", sequence.Name, step, err)
			}
		}
	}
}
