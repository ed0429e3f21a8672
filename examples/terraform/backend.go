// Package lockdterraform is a state backend for Terraform and OpenTofu, with locks of lockd:
//
//	terraform {
//	  backend "http" {
//	    address        = "http://states:8080/production"
//	    lock_address   = "http://states:8080/production"
//	    unlock_address = "http://states:8080/production"
//	  }
//	}
//
// The backend keeps nothing in memory, so it can be restarted while Terraform runs.
package lockdterraform

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"lockd/client"
	"lockd/fence"
)

// Backend serves one state for each name in the path of the URL. It needs authentication in front of it. It refuses a
// state from a run without a lock (-lock=false).
type Backend struct {
	Client *client.Client
	States *os.Root     // the directory of the states
	Guard  *fence.Guard // refuses late writes: fence.Open
	// TTL is how long a lock is held if Terraform ends without unlocking, and the longest time that it may run.
	TTL time.Duration
}

var (
	errNotLocked = errors.New("the lock is not held, and nothing was changed")
	errDamaged   = errors.New("the state does not match its Content-MD5, and nothing was changed")
	errNoID      = errors.New(`the body names no lock: send {"ID": "..."}, or no body to release any lock`)
)

// ServeHTTP answers the requests of Terraform's backend "http".
func (b *Backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // Terraform has gone
	}
	state := strings.TrimPrefix(r.URL.Path, "/")
	switch r.Method {
	case http.MethodGet:
		body, err = b.States.ReadFile(fileName(state))
		if err == nil {
			_, _ = w.Write(body)
		}
	case "LOCK":
		err = b.lock(r, state, body)
	case http.MethodPost:
		err = b.write(r, state, body)
	case "UNLOCK":
		err = b.unlock(r, state, body)
	default:
		http.Error(w, "unknown method", http.StatusMethodNotAllowed)
	}
	if err != nil {
		b.refuse(w, r, state, err)
	}
}

func (b *Backend) refuse(w http.ResponseWriter, r *http.Request, state string, err error) {
	switch {
	case errors.Is(err, client.ErrBusy):
		w.WriteHeader(http.StatusLocked)
		holder, _ := b.Client.Holder(r.Context(), lockName(state))
		_, _ = io.WriteString(w, holder.Value) // Terraform shows its ID
	case errors.Is(err, os.ErrNotExist):
		http.Error(w, "no such state", http.StatusNotFound)
	case errors.Is(err, errDamaged), errors.Is(err, errNoID):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case errors.Is(err, errNotLocked), errors.Is(err, fence.ErrStale):
		http.Error(w, err.Error(), http.StatusConflict)
	default:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func lockName(state string) string { return "terraform/" + state }

// fileName has no slash, so that a state "a/b" needs no folder. It never ends like the name of an unfinished file.
func fileName(state string) string { return url.PathEscape(state) + ".tfstate" }

// lock takes the lock for as long as the TTL, and raises the guard's mark. From then on no earlier holder can write.
func (b *Backend) lock(r *http.Request, state string, info []byte) error {
	token, err := b.grab(r, state, info)
	if err != nil {
		return err
	}
	ctx := context.WithoutCancel(r.Context()) // if Terraform has gone, it may already ask for the same lock again
	if err := b.Guard.Do(ctx, state, fence.Token(token), func() error { return nil }); err != nil {
		return errors.Join(err, b.Client.Release(ctx, lockName(state), token))
	}
	return nil
}

// grab takes the lock, and returns its token. If this run has the lock, Terraform got no answer and asks again. The
// earlier request may be about to give its lock back, so that lock is replaced.
func (b *Backend) grab(r *http.Request, state string, info []byte) (token uint64, err error) {
	options := client.GrabOptions{TTL: b.TTL, Value: string(info)}
	grant, err := b.Client.Grab(r.Context(), lockName(state), options)
	if id := idOf(info); errors.Is(err, client.ErrBusy) && id != "" {
		if earlier, busy := b.holder(r, state, id); busy == nil {
			_ = b.Client.Release(r.Context(), lockName(state), earlier) // if it fails, so does Grab
			grant, err = b.Client.Grab(r.Context(), lockName(state), options)
		}
	}
	return grant.Token, err
}

// holder returns the token of the lock. id is Terraform's name for the lock, or empty for any.
func (b *Backend) holder(r *http.Request, state, id string) (token uint64, err error) {
	holder, err := b.Client.Holder(r.Context(), lockName(state))
	if err != nil {
		return 0, err
	}
	if holder.Token == 0 || id != "" && idOf([]byte(holder.Value)) != id {
		return 0, errNotLocked
	}
	return holder.Token, nil
}

// idOf returns the ID in what Terraform says of a lock.
func idOf(info []byte) string {
	var lock struct{ ID string }
	_ = json.Unmarshal(info, &lock) // without an ID it is no lock of Terraform
	return lock.ID
}

func (b *Backend) write(r *http.Request, state string, content []byte) error {
	id := r.URL.Query().Get("ID")
	if id == "" {
		return errNotLocked
	}
	digest := md5.Sum(content)
	if sent := r.Header.Get("Content-MD5"); sent != "" && sent != base64.StdEncoding.EncodeToString(digest[:]) {
		return errDamaged
	}
	token, err := b.holder(r, state, id)
	if err != nil {
		return err
	}
	return b.Guard.Do(r.Context(), state, fence.Token(token), func() error { return b.replace(state, content) })
}

func (b *Backend) replace(state string, content []byte) error {
	fresh := url.PathEscape(state) + ".new"
	file, err := b.States.OpenFile(fresh, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := b.States.Rename(fresh, fileName(state)); err != nil {
		return err
	}
	directory, err := b.States.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(directory.Sync(), directory.Close()) // otherwise a loss of power could bring the old state back
}

// unlock gives the lock back. "terraform force-unlock" sends no ID, and releases the lock whoever holds it. Terraform
// asks again if it gets no answer, so it is no error if the lock is not held any more.
func (b *Backend) unlock(r *http.Request, state string, info []byte) error {
	if len(info) > 0 && idOf(info) == "" {
		return errNoID
	}
	token, err := b.holder(r, state, idOf(info))
	if err == nil {
		err = b.Client.Release(r.Context(), lockName(state), token)
	}
	if errors.Is(err, errNotLocked) || errors.Is(err, client.ErrUnknownOutcome) {
		return nil
	}
	return err
}
