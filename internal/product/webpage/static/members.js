// Reads from a status what its member knows about each member. Only a leader knows the others' lag and versions.
import { milliseconds } from "./words.js";

/**
 * Times are in milliseconds, and 0 if they are not known. `problems` is empty if none is known.
 * @typedef {{ id: string, role: string, isSelf: boolean, isKnown: boolean, lag: number | undefined, supports: number,
 *   sync: number, roundTrip: number, problems: string[] }} MemberView
 * @typedef {import("./api.js").Status} Status
 */

/** @param {Status} status */
function ownProblems(status) {
  return [
    status.removed !== "0" && "removed from the cluster",
    status.inDoubt && "in doubt: it has lost its last record",
    status.missingFirst !== "0" && "its log is damaged",
    status.rolledBack && "runs on an old copy of its data",
  ];
}

/**
 * @param {Status} status
 * @param {string} id
 */
function roleOf(status, id) {
  if (id === status.leader) return "leader";
  if (status.learners.some((member) => member.id === id)) return "learner";
  if (id === status.id) return status.role.toLowerCase().replace("_", "-");
  return status.leader === "0" ? "voter" : "follower";
}

/**
 * @param {Status} status
 * @param {string} id
 * @returns {MemberView}
 */
function viewOf(status, id) {
  const isSelf = id === status.id;
  const [progress, link] = [status.progress.find((p) => p.member === id), status.links.find((l) => l.member === id)];
  const unreached = status.unreached.find((u) => u.member === id);
  const problems = [
    ...(isSelf ? ownProblems(status) : []),
    unreached ? `unreachable: ${unreached.cause}` : !isSelf && progress?.active === false && "not responding",
    progress?.full && "its disk is full",
    progress?.slow && "too slow to catch up",
  ].filter((problem) => typeof problem === "string");
  const ownLag = isSelf ? Number(BigInt(status.commit) - BigInt(status.applied)) : undefined;
  return {
    id,
    role: roleOf(status, id),
    isSelf,
    isKnown: isSelf || progress !== undefined || id === status.leader,
    lag: progress ? Number(progress.lag) : ownLag,
    supports: isSelf ? status.supports : (progress?.supports ?? 0),
    sync: milliseconds(isSelf ? status.sync : link?.sync),
    roundTrip: milliseconds(link?.roundTrip),
    problems,
  };
}

/** @param {Status} status */
export function membersOf(status) {
  const ids = new Set([status, ...status.members, ...status.former, ...status.learners].map((member) => member.id));
  return [...ids].sort((a, b) => Number(a) - Number(b)).map((id) => viewOf(status, id));
}
