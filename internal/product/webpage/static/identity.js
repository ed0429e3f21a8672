// Shows who the user is, and which names the list is limited to. Without access rules all of this is hidden.
import * as credential from "./credential.js";
import { byId, fill, userText } from "./dom.js";
import { mayManage, surelyMay } from "./rights.js";

/** So many prefixes are named above the list. */
const MAX_PREFIXES = 5;

/** @param {string[]} prefixes */
function scope(prefixes) {
  const named = prefixes.slice(0, MAX_PREFIXES).flatMap((prefix) => [", ", userText(prefix, "name")]);
  const rest = prefixes.length > MAX_PREFIXES ? ", and others" : "";
  return ["You may see the locks that begin with ", ...named.slice(1), rest];
}

/** @param {import("./api.js").Caller} caller */
export function showIdentity(caller) {
  byId("identity").hidden = !caller.identity;
  byId("identity").title = caller.identity;
  fill(byId("identity"), userText(caller.identity));
  byId("report-only").hidden = !caller.hasRules || caller.enforced;
  byId("sign-in").hidden = !caller.hasRules || !!credential.current();
  byId("sign-out").hidden = !credential.current();
  byId("transfer").hidden = !mayManage(caller);
  byId("scope").hidden = caller.see.length === 0 || surelyMay(caller, "see", "");
  fill(byId("scope"), ...scope(caller.see));
}
