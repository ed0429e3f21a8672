package testbed

// These methods belong to the types that package cluster was released with.

// Deprecated: use Effects.
func (h *Impairment) Bites() uint64 { return h.Effects() }

// Deprecated: use Impair.
func (w *Link) Hinder(h *Impairment) { w.Impair(h) }

// Deprecated: use Restore.
func (w *Link) Relieve(h *Impairment) { w.Restore(h) }
