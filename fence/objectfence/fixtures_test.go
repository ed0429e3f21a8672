package objectfence

import "errors"

// document is the key that most tests use.
const document = "document"

var errNoAnswer = errors.New("no answer")
