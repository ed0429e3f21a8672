package client

// A server accepts 4,096 calls at a time on a gRPC connection, and a proxy may accept far fewer. Further calls wait in
// the client until one ends, which a watch never does. So watches have connections of their own.

// maxLinkWatches limits the watches on one connection. It is below the servers' limit, so that a server without room
// for a watch refuses it, and the watch moves to another one.
const maxLinkWatches = 2048

// watchLink is a link to an endpoint that carries only watches.
type watchLink struct {
	*link
	watches int // guarded by the mutex of the endpoint's link
}

// addWatch returns a link to the same endpoint that has room for a watch, until removeWatch.
func (l *link) addWatch() (*watchLink, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for _, w := range l.watchLinks {
		if w.watches < maxLinkWatches {
			w.watches++
			return w, nil
		}
	}
	if isClosed(l.client.stopped) {
		return nil, ErrClosed
	}
	own, err := l.client.newLink(toEndpoint, l.endpoint, l.address)
	if err != nil {
		return nil, err
	}
	w := &watchLink{link: own, watches: 1}
	l.watchLinks = append(l.watchLinks, w)
	return w, nil
}

func (l *link) removeWatch(w *watchLink) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	w.watches--
}
