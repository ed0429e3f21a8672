// The secret in the address that `lockd ui` prints. It is of use only at that process, and only while it runs.
// It is stored for reloads and other tabs, but not in a cookie, which the browser would send to all ports.
import { isLoopback } from "./credential.js";

let secret = "";

/**
 * Keeps a new secret, or else recalls the stored one.
 * @param {string} [given]
 */
function keep(given) {
  if (!isLoopback) return;
  secret = given ?? secret;
  try {
    if (given) localStorage.setItem("lockd-ui-secret", given);
    else secret = localStorage.getItem("lockd-ui-secret") ?? "";
  } catch {
    // The browser allows no storage, so the secret lasts until a reload.
  }
}

keep();

/** Takes the secret out of the page's address, so that it is in no shared link. Tells whether there was one. */
export function takeFromAddress() {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const given = fragment.get("secret");
  if (given === null) return false;
  fragment.delete("secret");
  history.replaceState(null, "", `#${fragment}`);
  if (/^[!-~]{1,256}$/.test(given)) keep(given);
  return true;
}

/** @returns {Record<string, string>} */
export function headers() {
  return secret ? { "Lockd-Secret": secret } : {};
}
