package credentials

import "sync"

// cache has the proofs of verified JWTs by their hashes. It belongs to one policy, so no proof outlives the key that
// verified it. The zero value is empty.
type cache struct {
	mutex  sync.RWMutex
	proofs map[hash]proof
}

func (c *cache) get(sum hash) (proof, bool) {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	proven, found := c.proofs[sum]
	return proven, found
}

// put evicts an arbitrary proof if the cache is full. Then a hit need not write, and slightly more JWTs than fit still
// mostly hit, which they would not if the oldest were evicted.
func (c *cache) put(sum hash, proven proof) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.proofs == nil {
		c.proofs = map[hash]proof{}
	}
	for evicted := range c.proofs {
		if len(c.proofs) < maxCached {
			break
		}
		delete(c.proofs, evicted)
	}
	c.proofs[sum] = proven
}
