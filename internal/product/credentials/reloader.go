package credentials

import (
	"log/slog"
	"slices"
	"sync/atomic"
)

// Reloader keeps the policy of a rules file up to date. Create one with Open. Only one goroutine may call Poll and
// Reload; any may call Current, Failures and Stale.
type Reloader struct {
	path     string
	logger   *slog.Logger
	current  atomic.Pointer[Policy]
	failures atomic.Uint64
	stale    atomic.Bool

	used  files    // of the current policy
	found *attempt // by the last poll, if the files had changed
}

// attempt is the result of reading the files once.
type attempt struct {
	files    files
	policy   *Policy
	err      error
	reported bool // the error is logged and counted
}

// Open reads a rules file and the key sets that it names.
func Open(path string, logger *slog.Logger) (*Reloader, error) {
	r := &Reloader{path: path, logger: logger}
	first := r.read()
	if first.err != nil {
		return nil, first.err
	}
	r.use(first, "access rules in use")
	return r, nil
}

// Current returns the policy in force. It is the same one for as long as the bytes of the files are the same.
func (r *Reloader) Current() *Policy { return r.current.Load() }

// Failures returns how often new files could not be used.
func (r *Reloader) Failures() uint64 { return r.failures.Load() }

// Stale reports whether the present files can't be used, so that an older policy is in force.
func (r *Reloader) Stale() bool { return r.stale.Load() }

// Poll starts to use new files once they no longer change.
func (r *Reloader) Poll() {
	switch {
	case !r.used.changed():
		r.found = nil
		r.stale.Store(false)
	case r.found == nil || r.found.files.changed():
		r.found = r.read()
	default:
		r.settle()
	}
}

// Reload starts to use new files at once, or logs why they can't be used.
func (r *Reloader) Reload() {
	r.found = r.read()
	r.settle()
}

func (r *Reloader) read() *attempt {
	a := &attempt{}
	a.policy, a.err = load(r.path, &a.files)
	return a
}

// settle uses the files that were found, or reports their error once.
func (r *Reloader) settle() {
	r.stale.Store(r.found.err != nil)
	switch found := r.found; {
	case slices.Equal(found.files, r.used):
		r.found = nil
		r.report("access rules unchanged")
	case found.err == nil:
		found.policy.verified.inherit(&r.Current().verified, found.policy.issuers.bases())
		r.use(found, "access rules reloaded")
	case !found.reported:
		found.reported = true
		r.failures.Add(1)
		r.logger.Error("new access rules can't be used: the old rules stay in force",
			"cause", found.err, "digest", r.Current().Digest)
	}
}

func (r *Reloader) use(a *attempt, message string) {
	r.used, r.found = a.files, nil
	r.current.Store(a.policy)
	r.report(message)
	for _, warning := range a.policy.Warnings {
		r.logger.Warn("a part of the access rules has no effect", "file", r.path, "cause", warning)
	}
}

func (r *Reloader) report(message string) {
	policy := r.Current()
	r.logger.Info(message, "file", r.path, "digest", policy.Digest, "rules", len(policy.Rules.List),
		"report_only", policy.Rules.ReportOnly)
}
