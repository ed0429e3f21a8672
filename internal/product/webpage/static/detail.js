// The panel with one lock's holder and queue.
import { now } from "./api.js";
import { byId, element, fill, userText } from "./dom.js";
import { queueLength } from "./mirror.js";
import { may, surelyMay } from "./rights.js";
import * as words from "./words.js";

/** So many waiters are listed. */
const MAX_WAITERS = 20;

/**
 * @param {string} term
 * @param {import("./dom.js").Child} value
 */
function fact(term, value) {
  return element("div", "", element("dt", "", term), element("dd", "", value));
}

/** @param {import("./mirror.js").Entry} grant */
function remark(grant) {
  const left = words.atMost(grant.until - now());
  if (grant.state === "kept") return [element("p", "notice accent", `Kept for its minimum time, ${left} more.`)];
  if (!grant.revocation) return [];
  const wait = element("p", "", `The holder may still be working. The lock passes on in ${left} at most.`);
  return [element("div", "notice", element("p", "", ...words.revocation(grant.revocation)), wait)];
}

/** @param {import("./mirror.js").Entry} grant */
function holder(grant) {
  const facts = [fact("Token", grant.token), fact("Session", grant.session || "–")];
  facts.push(fact("Since", words.timeOfDay(grant.since)));
  if (grant.value) facts.push(fact("Value", userText(grant.value)));
  return [
    element("p", "headline", element("strong", "", words.age(now() - grant.since)), words.badge(grant.state)),
    element("p", "", words.owner(grant)),
    element("dl", "facts", ...facts),
    ...remark(grant),
  ];
}

/** @param {import("./mirror.js").Lock | undefined} lock */
function queue(lock) {
  if (!lock?.waiters?.size) return [element("li", "faint", "Nobody waits.")];
  const lines = [];
  for (const waiter of lock.waiters.values()) {
    if (lines.length === MAX_WAITERS) {
      return [...lines, element("li", "faint", `and ${words.number(lock.waiters.size - MAX_WAITERS)} more`)];
    }
    const rank = element("span", "rank", String(lines.length + 1));
    lines.push(element("li", "", rank, words.owner(waiter), element("span", "time", words.age(now() - waiter.since))));
  }
  return lines;
}

/**
 * @param {string} name
 * @param {import("./mirror.js").Mirror} mirror
 * @param {import("./api.js").Caller} caller
 */
export function showDetail(name, mirror, caller) {
  const lock = mirror.locks.get(name);
  const isKnown = lock !== undefined || (mirror.complete && surelyMay(caller, "see", name));
  const unknown = may(caller, "see", name) ? "Not loaded" : "Hidden";
  const nobody = element("p", "headline", element("strong", "faint", isKnown ? "Free" : unknown));
  fill(byId("detail-name"), userText(name, "name"));
  fill(byId("holder"), ...(lock?.grant ? holder(lock.grant) : [nobody]));
  byId("revoke").hidden = !lock?.grant || lock.grant.state === "revoked" || !may(caller, "revoke", name);
  fill(byId("queue-title"), lock && queueLength(lock) > 0 ? `Queue of ${words.number(queueLength(lock))}` : "Queue");
  fill(byId("queue"), ...(isKnown ? queue(lock) : []));
}
