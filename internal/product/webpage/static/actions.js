// What the page can change: it revokes a grant, and transfers leadership.
import * as api from "./api.js";
import { Confirmation } from "./confirmation.js";
import { byId, element, fill, find, userText } from "./dom.js";
import { surelyMay } from "./rights.js";
import * as words from "./words.js";

const revocation = new Confirmation("revoke");
const transfer = new Confirmation("transfer");
const [reason, by] = [find("#reason", HTMLInputElement), find("#by", HTMLInputElement)];

/**
 * @param {api.ShownLock} lock
 * @param {{ alsoLost: number, exact: boolean }} others
 */
function consequenceOf(lock, { alsoLost, exact }) {
  const next = lock.waiters > 0 ? "passes to the first waiter" : "becomes free";
  if (lock.kept)
    return [element("p", "", `The minimum time of token ${lock.token} ends at once, and the lock ${next}.`)];
  const left = words.atMost(words.milliseconds(lock.left));
  const others = alsoLost === Infinity ? "any other locks of its session" : words.counted(alsoLost, "other lock");
  const warning = exact
    ? `The holder also loses ${others}, because its client has not said that it understands revocations.`
    : `The holder also loses ${others} if its client does not understand revocations.`;
  return [
    element("p", "", words.owner(lock), ` loses the lock (token ${lock.token}), and is told to stop its work.`),
    element(
      "p",
      "",
      `The lock ${next} when the holder has given it back, or when its lease runs out, in about ${left}.`,
    ),
    ...(alsoLost > 0 ? [element("p", "notice", warning)] : []),
  ];
}

/**
 * @param {string} name
 * @param {string} token
 */
async function revoke(name, token) {
  const who = by.value.trim() ? `${by.value.trim()} (web page)` : "web page";
  const { over, left } = await api.revoke({ name, token, by: who, reason: reason.value.trim() });
  if (over) return `The grant with token ${token} had already ended. Nothing was revoked.`;
  const ms = words.milliseconds(left);
  return `Token ${token} is revoked. ${ms > 0 ? `The lock passes on in ${words.atMost(ms)} at most.` : "The lock is released."}`;
}

/**
 * Asks whether to revoke the grant that the user has been shown. A later grant of the lock is never affected.
 * @param {string} name
 * @param {string} token
 * @param {api.Caller} caller
 */
export async function askToRevoke(name, token, caller) {
  fill(byId("revoke-title"), "Revoke ", userText(name, "name"), "?");
  reason.value = "";
  const isCurrent = revocation.open();
  revocation.tell("Asking the leader…");
  try {
    const { lock, ...others } = await api.show(name, surelyMay(caller, "see", ""));
    if (!isCurrent()) return;
    if (lock?.token === token) revocation.ask(consequenceOf(lock, others), () => revoke(name, token));
    else revocation.tell(`The grant with token ${token} has already ended.`);
  } catch (error) {
    if (isCurrent()) revocation.tell(`The lock can't be looked up: ${api.explain(error)}.`);
  }
}

/** @param {api.Status} status */
export function askToTransfer({ leader, members }) {
  const successor = find("#successor", HTMLSelectElement);
  const others = members.filter(({ id }) => id !== leader).map(({ id }) => new Option(`Member ${id}`, id));
  successor.replaceChildren(new Option("The most up-to-date member", "0"), ...others);
  const consequence = `Member ${leader} stops leading. Calls wait until the new leader is elected. Sessions, locks and queues are kept.`;
  transfer.open();
  transfer.ask(
    [element("p", "", consequence)],
    async () => `Member ${(await api.transfer(successor.value)).leader} leads now.`,
  );
}
