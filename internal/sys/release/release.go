// Package release holds the project's version number. It is unrelated to lockfsm.Version, which numbers the formats of
// the log and of the messages between members.
package release

// Version is the number of the release that this tree is, or, with the suffix "-dev", will become. The client packages
// and the changelog repeat it, and this package's tests fail if they disagree.
const Version = "0.9.0-dev"
