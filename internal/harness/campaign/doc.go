// Package campaign runs simulated worlds and says what they have shown. It is what the commands run, replay and shrink
// of chaos do.
//
// A world is named by a seed and a few options (world.go), or by a schedule of faults (schedule.go). A Campaign runs
// the worlds of many seeds, a few at a time (campaign.go). Which world a seed means depends on the seed and on the
// lists of profiles and node counts alone, so a campaign can be shared out to several machines (seed_plan.go,
// all_profiles.go). The Tally adds up what the worlds have seen (tally.go), and at the end the campaign as a whole is
// judged: worlds in which a fault never made a difference, or nothing essential happened, prove less than they seem to
// (coverage.go).
//
// With a ledger, a campaign runs only seeds that earlier ones have not run (campaign_ledger.go, ledger.go).
//
// Shrink finds the fewest faults with which a world still fails (shrink.go).
//
// Worlds run under a Watchdog, so that a command that is cancelled, or meets an endless loop, can still say what it
// knows (watchdog.go). Reports and schedules name the build that made them (build.go).
//
// The messages speak of the flags of chaos: a failure comes with the command that shows it again (command.go), and
// leads to an exit code (exit_code.go).
package campaign
