// Package try tests chaos try against real servers, with the drivers of examples/try. Its tests take minutes, and run
// only with the flag -binaries, as in .ci/slow/examples/try. With -update they rewrite the table in docs/chaos/try.md.
package try
