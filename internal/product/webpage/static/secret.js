// The secret in the address that `lockd ui` prints. It is of use only at that process, and only while it runs.
import { isLoopback } from "./credential.js";

let secret = "";

/** Takes the secret out of the page's address, so that it is in no shared link. Tells whether there was one. */
export function takeFromAddress() {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const given = fragment.get("secret");
  if (given === null) return false;
  fragment.delete("secret");
  history.replaceState(null, "", `#${fragment}`);
  if (isLoopback && /^[!-~]{1,256}$/.test(given)) secret = given;
  return true;
}

/** @returns {Record<string, string>} */
export function headers() {
  return secret ? { "Lockd-Secret": secret } : {};
}
