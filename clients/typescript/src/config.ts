// The settings for libraries, which are in a JSON file beside the YAML file that LOCKD_CONFIG names.

import { existsSync, statSync } from "node:fs";
import { dirname, isAbsolute, join, sep } from "node:path";
import { messageOf } from "./errors.js";
import { readText } from "./text.js";

const MAX_BYTES = 1024 * 1024;

const SECRET_FORMS = [
  /-----BEGIN|PRIVATE KEY/, // PEM
  /\b(M[A-I]|LS0t)[A-Za-z0-9+/]{60}/, // DER or PEM in base64
  /\beyJ[\w-]{8,}\./, // a JWT
  /^[\w+=-]*[A-Z0-9][A-Za-z0-9]{23}[\w+=-]*\s*$/, // a random word
  /^[A-Za-z0-9+/]{42,}=+\s*$/, // random bytes in base64
  /^[^/\\]*(:([^\\][\s\S]*)?@|@.*:\d)|\?/, // a user, a password or a query
];

/** Returns a path or a list of addresses, unless it seems to contain a secret, which later errors would quote. */
export function refuseSecret(setting: string, value: string): string {
  if (!SECRET_FORMS.some((form) => form.test(value)) || existsSync(value)) return value;
  throw new TypeError(
    `lockd: ${setting}: the value is not shown, because it seems to be a secret; ` +
      "give a key or a token as the path of its file, and an address without a user, a password or a query",
  );
}

/** Paths are absolute. */
export interface Config {
  path: string;
  urls: string[];
  tls: boolean;
  ca?: string;
  cert?: string;
  key?: string;
  credentialFile?: string;
}

export function readConfig(yamlPath: string): Config {
  refuseSecret("LOCKD_CONFIG", yamlPath);
  if (existsSync(yamlPath) && statSync(yamlPath).isDirectory()) {
    throw new Error(`lockd: LOCKD_CONFIG names a directory: set it to ${join(yamlPath, "lockd.yaml")}`);
  }
  const path = absolute(`${yamlPath.replace(/\.ya?ml$/, "")}.json`);
  try {
    return parse(path, load(path));
  } catch (error) {
    const advice =
      "check that the variable names a lockd.yaml, and " +
      "run `lockd access export` with the same LOCKD_CONFIG to write it, or set LOCKD_URLS";
    const why = Object(error).code === "ENOENT" ? `it does not exist: ${advice}` : messageOf(error);
    throw new Error(`lockd: LOCKD_CONFIG is set, but ${path} can't be used: ${why}`);
  }
}

/** Unlike `resolve`, it keeps each "..", which after a symbolic link does not undo the step before it. */
export function absolute(path: string, directory?: string): string {
  return isAbsolute(path) ? path : (directory ?? process.cwd()) + sep + path;
}

function load(path: string): Record<string, unknown> {
  const info = statSync(path);
  if (!info.isFile()) throw new Error("it is not a regular file"); // opening a pipe would block
  if (info.size > MAX_BYTES) throw new Error("it is larger than 1 MiB");
  const fields = parseJson(readText(path));
  if (fields !== Object(fields) || Array.isArray(fields)) throw new Error("it is not a JSON object");
  return fields;
}

/** The parser's own error is dropped, because it quotes the text, which may have a password. */
function parseJson(text: string): Record<string, unknown> {
  try {
    return JSON.parse(text);
  } catch {
    throw new Error("it is not JSON");
  }
}

function parse(path: string, fields: Record<string, unknown>): Config {
  const [urls, tls] = [fields.urls, fields.tls ?? false];
  check(fields.version === 1, "version", "1 for this client");
  const isList = Array.isArray(urls) && urls.every((url) => typeof url === "string" && url.trim());
  check(isList && urls.length > 0, "urls", "a list of the members' HTTP addresses, unless LOCKD_URLS is set");
  check(typeof tls === "boolean", "tls", "true or false");
  const [ca, cert, key, credentialFile] = ["tls-ca", "tls-cert", "tls-key", "credential-file"].map((name) => {
    const given = fields[name] ?? "";
    check(typeof given === "string", name, "a path");
    return given ? absolute(given, dirname(path)) : undefined;
  });
  return { path, urls, tls, ca, cert, key, credentialFile };
}

function check(isValid: boolean, key: string, expected: string): asserts isValid {
  if (!isValid) throw new Error(`"${key}" must be ${expected}`);
}
