// Package tryout finds out how any lock behaves, for chaos try. It knows the lock only through three drivers.
//
// A run is a series of situations, such as a holder that is paused while another client waits. Each begins with a free
// lock and has at most one fault, so a bad answer has one cause and a short story. A round has every situation, which
// is why different seeds agree. The seed draws their order, the roles of the clients, and the instants of the faults.
//
// One goroutine sees everything, and plays the resource. A holder's answer counts against it only if it can't have been
// given before the next grant had arrived, so it does not matter how late an answer is read. What does depend on time
// is covered by another rule: a situation during which this process stood still is discarded and repeated.
package tryout
