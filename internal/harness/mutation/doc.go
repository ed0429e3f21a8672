// Package mutation tests the simulator and the tests: it builds changed copies of the checkout, and runs them. It is
// what chaos mutants and chaos coverage do.
//
// All of it shares one runner. A builder builds chaos, or the tests of a package, with an overlay that leaves the tree
// unchanged (build.go). The program that it returns runs seeds or tests, and says what has failed (program.go).
// Compiling takes far longer than finding a typical bug, so all mutants that only change function bodies go into one
// binary, in which an environment variable selects one of them (variant.go, combine.go).
//
// A Mutant is a patch of mutants/ (patch.go, selection.go). It is applied in memory, to the function that it names, so
// that edits nearby don't break it (apply.go, edit.go). A Run shows that each bug is found, and that each correct
// change passes (search.go, result.go, report.go). The results can be published (table.go), and later searches compared
// with them: a simulator that finds bugs later than it did has become worse (regression.go).
//
// An Experiment uses mutants that nobody chose, those of package source (generated.go). Each faces the blocks of seeds
// (seeds.go, generated_plan.go) and the tests (generated_tests.go) that reach it. The Findings can be saved and printed
// (generated_findings.go, generated_report.go).
//
// Coverage finds the statements that neither simulated runs nor drills reach (coverage.go, coverage_report.go).
package mutation
