// Package wire encodes and decodes what members and clients say to each other. No other package knows these encodings,
// so a server, a client and a simulated network that pass bytes through here speak the same language.
//
// # Between members
//
// Members exchange many small messages, and run the same binary, or two versions of it during an upgrade. So they have
// a binary format of their own: a Hello each way, then Envelopes, each inside a Frame.
//
// Versions are those of the log (package lockfsm). The Hello says which version its sender supports, and a connection
// uses the latest one that both ends support, whatever is in force, because members talk before anybody leads. A member
// that is too old for the version in force is refused when it connects. A message whose fields change gets a new kind,
// which is sent only to members that can read it (kind.go).
//
// One list of a message's fields serves writing, reading and all versions (fields.go), so that they can't drift apart.
// Decoding is strict. Bytes that decode are exactly the bytes that encoding gives, no count or length is believed
// before the bytes are there, and no input makes a decoder panic.
//
// # With clients
//
// Clients come in every language and version, so they speak protobuf: the service lockd.v1 of lockd/v1/lockd.proto,
// generated into lockdv1. A Connect stream packs Calls and Replies; unary calls and their HTTP form carry the same
// requests one at a time. This package converts between these messages and the types of packages lockfsm and server
// (operations.go), and has the table of gRPC codes for refusals.
//
// The most frequent messages of a stream are written and read without generated code, in the same bytes (plain.go).
// gRPC passes such frames through unchanged (codec.go), and a framed connection carries them in Frames, as members do
// (framed.go).
//
// A request that can't be carried is answered with a Refusal: a value that is not text, an invalid duration, a request
// that this version does not know. Other requests in the frame are not affected. A frame that can't be parsed is
// Malformed, and ends the connection.
//
// # What is left out
//
// Connections, timeouts and addresses belong to package transport. Whether a message makes sense is for raft, lockfsm
// and server to judge. Records on disk have their own format in package wal, and commands in the log theirs in package
// lockfsm.
package wire

//go:generate ./generate.sh
