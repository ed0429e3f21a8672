package wire

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"lockd/wire/lockdv1"
)

// An empty message in a list takes two bytes, and about a hundred once it is decoded. So a request that fits into a
// frame could take hundreds of megabytes before anything refuses it, and its lists are counted first.

// maxListed is how many messages the list of a request may have for it to be decoded. It is far above each list's own
// limit, whose refusal says more.
const maxListed = 4096

// The fields of a Call whose requests have a list of messages. In each request that list is the elementField.
const (
	changeMembersField = 14
	holdBatchField     = 19
)

var errLongList = fmt.Errorf("a list in the request has more than %d items", maxListed)

// hasLongList reports whether the bytes of a request must not be decoded into that message.
func hasLongList(message any, encoded func() []byte) bool {
	switch message.(type) {
	case *lockdv1.HoldBatchRequest, *lockdv1.ChangeMembersRequest:
		return countListed(encoded()) > maxListed
	}
	return false
}

// callHasLongList is hasLongList for the bytes of a Call. Protobuf merges the lists of a field that is repeated.
func callHasLongList(call []byte) bool {
	listed := 0
	for len(call) > 0 {
		field, kind, size := protowire.ConsumeField(call)
		if size < 0 {
			break
		}
		if kind == protowire.BytesType && (field == changeMembersField || field == holdBatchField) {
			_, _, tag := protowire.ConsumeTag(call)
			request, _ := protowire.ConsumeBytes(call[tag:size])
			listed += countListed(request)
		}
		call = call[size:]
	}
	return listed > maxListed
}

// countListed counts the messages in a request's list, up to where the request is malformed.
func countListed(request []byte) (n int) {
	for len(request) > 0 {
		_, is, size := firstElement(request)
		if size < 0 {
			break
		}
		if is {
			n++
		}
		request = request[size:]
	}
	return n
}
