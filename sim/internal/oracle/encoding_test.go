package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADifferenceOfEncodingsIsShownWhereItBegins(t *testing.T) {
	require.Equal(t, `it has 6 bytes, and should have 7; after "lock", at byte 4, it has "\x00b", and should have "\x01ab"`,
		describeDifference([]byte("lock\x00b"), []byte("lock\x01ab")))
	require.Equal(t, `it has 0 bytes, and should have 4; after "", at byte 0, it has "", and should have "lock"`,
		describeDifference(nil, []byte("lock")))
}
