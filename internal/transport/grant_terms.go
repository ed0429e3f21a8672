package transport

import (
	"regexp"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// grantTerms has the normalized names of the fields that change what is granted, each with the calls that have it. If
// another call dropped one, its caller would work under another lock than it asked for, such as one with a shorter TTL.
var grantTerms = map[string]string{
	"seats": "/v2/acquire and /v2/hold", "shared": "/v2/acquire and /v2/hold", "ttl": "/v1/sessions and /v1/hold",
	"atleast": "/v2/acquire", "atmost": "/v2/acquire", "waitlimit": "/v2/acquire",
	"atleastms": "/v2/hold", "atmostms": "/v2/hold", "waitms": "/v2/hold", "ttlms": "/v2/hold",
	"names": "/v2/hold",
}

// defaultValue matches the values that ask for nothing, in JSON or in a URL.
var defaultValue = regexp.MustCompile(`^(null|""|\[\s*\]|"?(false|0[0.]*(ms|s|m|h)?)"?)$`)

// callsWithTerm returns the calls that have the field name, if request must not drop that field with this value.
// Otherwise it returns "". Only requests that shape a grant are checked, so that no field can hold up a release.
func callsWithTerm(request protoreflect.MessageDescriptor, name, value string) string {
	switch request.Name() {
	case "AcquireRequest", "AcquireStrictRequest", "HoldRequest", "HoldBatchRequest", "OpenSessionRequest",
		"DetachSessionRequest":
		if calls := grantTerms[normalizedName(name)]; calls != "" && !defaultValue.MatchString(value) {
			return calls
		}
	}
	return ""
}
