package credentials

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"lockd/internal/product/safefile"
)

// savedKeys is the file in which a member keeps the key sets that it has fetched, as JSON.
type savedKeys struct {
	Version int                    `json:"version"`
	Issuers map[string]savedKeySet `json:"issuers"`
}

const savedKeysVersion = 1

type savedKeySet struct {
	Address string          `json:"address"`
	KeySet  json.RawMessage `json:"keySet"`
}

// Run saves the keys whenever they change. When closing is closed, it ends all fetching, and returns.
func (f *KeyFetcher) Run(closing <-chan struct{}) {
	defer f.stop()
	var retry <-chan time.Time
	for {
		select {
		case <-f.unsaved:
		case <-retry:
		case <-closing:
			if len(f.unsaved) > 0 {
				f.save()
			}
			return
		}
		if retry = nil; !f.save() {
			retry = time.After(fetchInterval)
		}
	}
}

func (f *KeyFetcher) save() (saved bool) {
	if f.file == "" {
		return true
	}
	err := safefile.Write(f.file, 0o600, func(file io.Writer) error { return json.NewEncoder(file).Encode(f.keySets()) })
	if err != nil {
		f.logger.Error("the keys of issuers can't be saved for a restart", "cause", err)
		_ = os.Remove(f.file) // it would bring withdrawn keys back, and this works on a full disk
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.saveError = err
	return err == nil
}

func (f *KeyFetcher) keySets() savedKeys {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	all := savedKeys{Version: savedKeysVersion, Issuers: map[string]savedKeySet{}}
	for name, s := range f.sources {
		if s.text != "" {
			all.Issuers[name] = savedKeySet{s.address.url, json.RawMessage(s.text)}
		}
	}
	return all
}

func (f *KeyFetcher) restore() error {
	content, err := safefile.Read(f.file, 2*maxIssuers*maxFileMiB)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var all savedKeys
	if json.Unmarshal(content, &all) != nil || all.Version != savedKeysVersion {
		return fmt.Errorf("%s is damaged, or from a newer version of lockd", f.file)
	}
	for name, saved := range all.Issuers {
		keys, _, err := parseKeySet(string(saved.KeySet))
		if err != nil {
			return fmt.Errorf("%s: %w", f.file, err)
		}
		f.sources[name] = &keySource{address: keyAddress{url: saved.Address}, text: string(saved.KeySet), keys: keys}
	}
	return nil
}
