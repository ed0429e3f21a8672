import type { Instant } from "../clock.js";
import type { Report } from "../messages.js";
import type { Agenda } from "./agenda.js";
import type { Members } from "./members.js";

/** What the parts of a scheduler share. */
export interface Context {
  /** The time of the command, reply or wake-up that is being handled. */
  now: Instant;
  readonly agenda: Agenda;
  readonly members: Members;
  report(report: Report): void;
}
