package objectfence

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"lockd/fence"
)

func TestLargeDocumentIsReplacedAndDeleted(t *testing.T) {
	s := newLargeStore(t)
	object := s.read(34)
	for _, text := range []string{"one", "", "three"} {
		s.write(object, text)
		require.Equal(t, text, s.text(object.Open(t.Context())))
		require.Equal(t, text, s.peek())
		require.Len(t, s.blobs(), 1)
	}
	require.Regexp(t, `^blob 34-[A-Z2-7]{26}$`, string(object.head.Document()))
	require.NoError(t, object.Delete(t.Context()))
	require.Empty(t, s.blobs())
	_, err := object.Open(t.Context())
	require.ErrorIs(t, err, ErrNoDocument)
	_, err = s.guard.Peek(t.Context(), document)
	require.ErrorIs(t, err, ErrNoDocument)
	_, err = s.guard.Read(t.Context(), document, 33)
	require.ErrorIs(t, err, fence.ErrStale)
}

func TestCleanRemovesWhatALateHolderLeft(t *testing.T) {
	s := newLargeStore(t)
	late := s.read(34)
	s.write(late, "in time")
	next := s.read(35)
	require.ErrorIs(t, late.Write(t.Context(), strings.NewReader("late")), fence.ErrStale)
	require.ErrorIs(t, late.Delete(t.Context()), fence.ErrStale)
	require.NoError(t, s.PutBlob(t.Context(), document, "1-notes", strings.NewReader("not of a guard")))
	require.NoError(t, next.Clean(t.Context()))
	require.ElementsMatch(t, []string{next.blob, "1-notes"}, s.blobs())
	require.Equal(t, "in time", s.peek())
}

func TestCleanSparesAWriteThatIsOnItsWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLargeStore(t)
		late := s.read(34)
		s.write(late, "old")
		next := s.read(35)
		s.delaying = true
		require.ErrorIs(t, next.Write(t.Context(), strings.NewReader("new")), ErrUnknownOutcome)
		require.NoError(t, late.Clean(t.Context()))
		require.NoError(t, next.Clean(t.Context()))
		require.Equal(t, "old", s.peek())
		s.delayedPut()
		require.Equal(t, "new", s.peek())
	})
}

func TestBlobIsWrittenBeforeTheHead(t *testing.T) {
	s := newLargeStore(t)
	object := s.read(34)
	s.write(object, "old")
	var unreadable *os.File
	require.ErrorIs(t, object.Write(t.Context(), unreadable), ErrNotWritten)
	require.Equal(t, "old", s.peek())
	require.Len(t, s.blobs(), 1)
}

func TestReadersOfABlobThatIsGone(t *testing.T) {
	s := newLargeStore(t)
	first := s.read(34)
	s.write(first, "old")
	s.beforeGetBlob = func() { s.write(s.read(34), "new") }
	require.Equal(t, "new", s.peek())
	_, err := first.Open(t.Context())
	require.ErrorIs(t, err, ErrConflict)
	next := s.read(35)
	_, err = first.Open(t.Context())
	require.ErrorIs(t, err, fence.ErrStale)

	require.NoError(t, s.DeleteBlob(t.Context(), document, next.blob))
	_, err = next.Open(t.Context())
	require.ErrorIs(t, err, ErrBlobMissing)
	_, err = s.guard.Peek(t.Context(), document)
	require.ErrorIs(t, err, ErrBlobMissing)
}

func TestSmallDocumentIsNoHead(t *testing.T) {
	s := newLargeStore(t)
	for _, text := range []string{"", "blob ../other", newBlobName(34)} {
		require.NoError(t, read(t, s.guard.heads, 34).Write(t.Context(), []byte(text)))
		_, err := s.guard.Read(t.Context(), document, 34)
		require.ErrorIs(t, err, ErrNotLarge)
		_, err = s.guard.Peek(t.Context(), document)
		require.ErrorIs(t, err, ErrNotLarge)
	}
}

// largeStore is a directory with its guard, in which a test can hold up requests.
type largeStore struct {
	*Directory
	t             *testing.T
	guard         *LargeGuard
	delaying      bool // a Put gets no answer, and takes effect by delayedPut
	delayedPut    func()
	beforeGetBlob func() // runs once
}

func newLargeStore(t *testing.T) *largeStore {
	s := &largeStore{Directory: NewDirectory(t.TempDir()), t: t}
	var err error
	s.guard, err = OpenLarge(t.Context(), s)
	require.NoError(t, err)
	return s
}

func (s *largeStore) Put(ctx context.Context, key string, body []byte, version string) (string, error) {
	if s.delaying {
		s.delayedPut = func() { _, _ = s.Directory.Put(ctx, key, body, version) }
		return "", os.ErrDeadlineExceeded
	}
	return s.Directory.Put(ctx, key, body, version)
}

func (s *largeStore) GetBlob(ctx context.Context, key, name string) (io.ReadCloser, error) {
	if before := s.beforeGetBlob; before != nil {
		s.beforeGetBlob = nil
		before()
	}
	return s.Directory.GetBlob(ctx, key, name)
}

func (s *largeStore) read(token fence.Token) *LargeObject {
	object, err := s.guard.Read(s.t.Context(), document, token)
	require.NoError(s.t, err)
	return object
}

func (s *largeStore) write(object *LargeObject, text string) {
	require.NoError(s.t, object.Write(s.t.Context(), strings.NewReader(text)))
}

func (s *largeStore) peek() string { return s.text(s.guard.Peek(s.t.Context(), document)) }

func (s *largeStore) text(data io.ReadCloser, err error) string {
	require.NoError(s.t, err)
	defer data.Close()
	text, err := io.ReadAll(data)
	require.NoError(s.t, err)
	return string(text)
}

func (s *largeStore) blobs() []string {
	names, err := s.ListBlobs(s.t.Context(), document)
	require.NoError(s.t, err)
	return names
}
