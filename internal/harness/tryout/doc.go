// Package tryout finds out how any lock behaves, for chaos try. It knows the lock only through drivers.
//
// A run is a series of situations. Each begins with a free lock and has at most one kind of fault, so a bad answer has
// one cause and a short story. A group of clients plays a situation on lock names of its own, and several groups play
// at once (run.go). There are three kinds of situations:
//
//   - Scripted ones, such as a holder that is paused while another client waits, describe the lock's design. A round
//     has each of them several times, which is why different seeds agree (situations.go, outage.go).
//   - In random ones, clients lock and unlock two names at drawn times, with and without faults (random.go).
//   - With a proxy before the servers, a fault hits each message of each operation in turn (messages.go, link.go).
//
// The findings of all groups then become the answers. No yes may contradict any of them (conclusion.go).
//
// One goroutine sees everything that a group does. A holder's answer counts against it only if it can't have been given
// before the other holder's, so it does not matter how late an answer is read (oracle.go). What does depend on time is
// covered by another rule: a situation during which this process stood still is discarded and repeated.
package tryout
