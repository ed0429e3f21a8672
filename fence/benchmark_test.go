package fence

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// BenchmarkEqualToken measures every operation of a holder but the first.
func BenchmarkEqualToken(b *testing.B) {
	guard := New()
	b.ReportAllocs()
	for b.Loop() {
		if err := guard.Do(b.Context(), "document", 34, nothing); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRaise measures the first operation of each grant with a durable guard.
func BenchmarkRaise(b *testing.B) {
	guard, err := Open(b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	defer guard.Close()
	b.ReportAllocs()
	for token := Token(1); b.Loop(); token++ {
		if err := present(guard, "document", token); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkNewResource measures the memory that a resource takes (see B/op).
func BenchmarkNewResource(b *testing.B) {
	guard := New()
	names := make([]string, b.N)
	for i := range names {
		names[i] = fmt.Sprint(i)
	}
	b.ReportAllocs()
	b.ResetTimer()
	for _, name := range names {
		if err := present(guard, name, 1); err != nil {
			b.Fatal(err)
		}
	}
}

// benchmarkCost measures an operation without a guard (nil), under each guard, and as the first one of each grant.
func benchmarkCost(b *testing.B, prepare func(*testing.B, *Guard) func(Token) error) {
	durable, err := Open(b.TempDir())
	require.NoError(b, err)
	defer durable.Close()
	token := Token(1)
	for _, c := range []struct {
		name  string
		guard *Guard
		rise  Token
	}{{"plain", nil, 0}, {"New", New(), 0}, {"Open", durable, 0}, {"Open,new-token", durable, 1}} {
		b.Run(c.name, func(b *testing.B) {
			for operation := prepare(b, c.guard); b.Loop(); token += c.rise {
				if err := operation(token); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkCostOfWrite writes 1 KiB into a file, without an fsync.
func BenchmarkCostOfWrite(b *testing.B) {
	benchmarkCost(b, func(b *testing.B, guard *Guard) func(Token) error {
		file, err := os.Create(filepath.Join(b.TempDir(), "document"))
		require.NoError(b, err)
		b.Cleanup(func() { file.Close() })
		document := make([]byte, 1<<10)
		write := func() error { _, err := file.WriteAt(document, 0); return err }
		if guard == nil {
			return func(Token) error { return write() }
		}
		return func(token Token) error { return guard.Do(b.Context(), "document", token, write) }
	})
}

// BenchmarkCostOfHTTP sends an empty request over loopback.
func BenchmarkCostOfHTTP(b *testing.B) {
	benchmarkCost(b, func(b *testing.B, guard *Guard) func(Token) error {
		var handler http.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		if guard != nil {
			handler = guard.Handler(func(r *http.Request) string { return r.URL.Path }, handler)
		}
		server := httptest.NewServer(handler)
		b.Cleanup(server.Close)
		request, err := http.NewRequest(http.MethodGet, server.URL, nil)
		require.NoError(b, err)
		return func(token Token) error {
			if guard != nil {
				request.Header.Set(TokenHeader, fmt.Sprint(token))
			}
			response, err := server.Client().Do(request)
			require.NoError(b, err)
			require.Equal(b, http.StatusOK, response.StatusCode)
			return response.Body.Close()
		}
	})
}

// BenchmarkResponse downloads a guarded response over TLS on loopback.
func BenchmarkResponse(b *testing.B) {
	for _, http2 := range []bool{false, true} {
		for _, c := range []struct{ writes, size int }{{1, 100}, {1, 16 << 10}, {1000, 50}, {1, 8 << 20}} {
			b.Run(fmt.Sprintf("http2=%t/%dx%d", http2, c.writes, c.size), func(b *testing.B) {
				piece := make([]byte, c.size)
				write := func(w http.ResponseWriter, _ *http.Request) {
					for range c.writes {
						_, _ = w.Write(piece)
					}
				}
				server := httptest.NewUnstartedServer(New().Handler(byPath, http.HandlerFunc(write)))
				server.EnableHTTP2 = http2
				server.StartTLS()
				defer server.Close()
				request, err := http.NewRequest(http.MethodGet, server.URL, nil)
				require.NoError(b, err)
				request.Header.Set(TokenHeader, "34")
				for b.Loop() {
					response, err := server.Client().Do(request)
					require.NoError(b, err)
					_, err = io.Copy(io.Discard, response.Body)
					require.NoError(b, err)
				}
			})
		}
	}
}
