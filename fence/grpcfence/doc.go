// Package grpcfence guards the calls of a gRPC server with fencing tokens, as [fence.Guard.Handler] does for HTTP.
//
// The server installs [UnaryServerInterceptor] and [StreamServerInterceptor]. A client calls with the context of
// [WithToken]. With [UnaryClientInterceptor] and [StreamClientInterceptor], a refusal reaches it as a
// [fence.StaleError].
//
// A call is refused with one of these codes, and its handler does not run:
//
//	InvalidArgument      no token, two of them, or one that is no decimal number from 1 to 2^64-1
//	FailedPrecondition   a stale token; the trailer names the highest one and the resource
//	Unavailable          the guard is closed or cannot keep its marks
//
// # Shared locks and semaphores
//
// A server that installs [UnaryAccessInterceptor] and [StreamAccessInterceptor] instead can guard a call as a shared
// read, or by the seat that the client sends with [WithSeat]. A missing or malformed seat is an InvalidArgument.
//
// # Streams
//
// A stream is one operation: no other call on its resource is admitted until its handler returns, not even one of the
// same holder. A stream that is still open two seconds after a higher token has arrived ends with the code Aborted, so
// that a paused client does not block its successor. What the handler has done until then stays done.
//
// # Guarding in the handler
//
// A handler may compare the token by itself: for each message of a long stream, or with the guard of a database or an
// object store. Leave its method unguarded, by returning false from the [ResourceFunc]. In the handler, read the token
// with [Token], pass it to the guard, and return the guard's error. The interceptors send a [fence.StaleError] for that
// token in the same way as their own refusals.
package grpcfence
