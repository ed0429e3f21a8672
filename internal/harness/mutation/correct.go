package mutation

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"lockd/internal/harness/campaign"
)

// try runs seeds with a correct change, under all oracles. The flags that the patch names stand last, so they count.
func (s search) try(changed program) (Detection, error) {
	arguments := []string{
		"run", "--stop", "--jobs", "1", "--json", "-",
		"--profile", s.Profiles, "--from", fmt.Sprint(s.From), "--seeds", fmt.Sprint(s.Seeds),
	}
	command := changed.command(context.Background(), append(arguments, s.mutant.flags...)...)
	var messages strings.Builder
	command.Stderr = &messages
	output, exit := command.Output()
	var summary campaign.Summary
	if err := json.Unmarshal(output, &summary); err != nil {
		return Detection{}, fmt.Errorf("chaos run has printed no summary (%v):\n%s", exit, &messages)
	}
	d := Detection{Seeds: summary.Seeds, CPU: summary.CPU}
	if len(summary.Failed) > 0 {
		first := summary.Failed[0]
		d.Caught, d.oracle, d.message, d.replay = true, first.Oracle, firstLine(first.Message), first.Command
	}
	return d, nil
}

// verdict says whether a correct change has passed, and how to repeat its failure.
func (r Result) verdict() string {
	d := r.Median()
	if !d.Caught {
		return fmt.Sprintf("%s: passed %d seeds in %.1f CPU s", r.Mutant.Name, d.Seeds, d.CPU)
	}
	return fmt.Sprintf("%s: CONVICTED by %s after %d seeds: %s\n    git apply %s\n    %s",
		r.Mutant.Name, d.oracle, d.Seeds, d.message, r.Mutant.file, d.replay)
}
