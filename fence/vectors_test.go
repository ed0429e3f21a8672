package fence_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/fence"
	"lockd/internal/harness/marktest"
)

func TestVectorsInMemory(t *testing.T) {
	guard := fence.New()
	marktest.RunSequences(t, func(resource string, step marktest.Step) error {
		return guard.Do(t.Context(), resource, step.Token, func() error { return nil })
	})
}

func TestVectorsAcrossRestarts(t *testing.T) {
	directory := t.TempDir()
	marktest.RunSequences(t, func(resource string, step marktest.Step) error {
		guard, err := fence.Open(directory)
		require.NoError(t, err)
		defer guard.Close()
		return guard.Do(t.Context(), resource, step.Token, func() error { return nil })
	})
}

func sendHeader(guard *fence.Guard, resource string, values ...string) *httptest.ResponseRecorder {
	request, answer := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
	request.Header["Fencing-Token"] = values
	next := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	guard.Handler(func(*http.Request) string { return resource }, next).ServeHTTP(answer, request)
	return answer
}

func TestVectorsOverHTTP(t *testing.T) {
	guard := fence.New()
	marktest.RunSequences(t, func(resource string, step marktest.Step) error {
		answer := sendHeader(guard, resource, fmt.Sprint(step.Token))
		if answer.Code == http.StatusOK {
			return nil
		}
		require.Equal(t, http.StatusPreconditionFailed, answer.Code)
		highest, err := strconv.ParseUint(answer.Header().Get("Fencing-Token-Highest"), 10, 64)
		require.NoError(t, err)
		return &fence.StaleError{Resource: resource, Token: step.Token, Highest: fence.Token(highest)}
	})
}

func TestVectorsOfHeaders(t *testing.T) {
	for _, header := range marktest.Load(t).Headers {
		guard := fence.New()
		switch code := sendHeader(guard, "report", header.Values...).Code; {
		case len(header.Values) == 0:
			require.Equal(t, http.StatusPreconditionRequired, code)
		case header.Token == 0:
			require.Equal(t, http.StatusBadRequest, code, header.Values)
		default:
			require.Equal(t, fmt.Sprint(header.Token), sendHeader(guard, "report", "1").Header().Get(fence.HighestHeader))
		}
	}
}
