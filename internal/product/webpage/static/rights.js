// What the page offers to a caller. The member decides each call, so in doubt the page offers it.

/** @typedef {import("./api.js").Caller} Caller */

const NO_RIGHTS = { identity: "", see: [], revoke: [], truncated: false, manage: false };

/** @type {Caller} */
export const WITHOUT_RULES = { ...NO_RIGHTS, hasRules: false, enforced: false };

/** @type {Caller} */
export const SIGNED_OUT = { ...NO_RIGHTS, hasRules: true, enforced: true };

/**
 * Tells whether a caller is known to have a right on a name. The name "" stands for all names.
 * @param {Caller} caller
 * @param {"see" | "revoke"} right
 * @param {string} name
 */
export function surelyMay(caller, right, name) {
  return !caller.enforced || caller[right].some((prefix) => name.startsWith(prefix));
}

/**
 * The same, but also true if the member has not listed all prefixes.
 * @param {Caller} caller
 * @param {"see" | "revoke"} right
 * @param {string} name
 */
export function may(caller, right, name) {
  return surelyMay(caller, right, name) || (caller.truncated && caller[right].length > 0);
}

/**
 * Tells whether a caller may see some name with a prefix.
 * @param {Caller} caller
 * @param {string} prefix
 */
export function mayWatch(caller, prefix) {
  return may(caller, "see", prefix) || caller.see.some((visible) => visible.startsWith(prefix));
}

/** @param {Caller} caller */
export function mayManage(caller) {
  return !caller.enforced || caller.manage;
}
