// Finds a client's addresses, TLS settings and credential in its options, the environment and the file of LOCKD_CONFIG.

import { createSecureContext } from "node:tls";
import { checkObject, wrongType } from "./arguments.js";
import { absolute, type Config, readConfig, refuseSecret } from "./config.js";
import { Credential, isLoopback } from "./credential.js";
import { messageOf } from "./errors.js";
import type { Pem, Settings } from "./messages.js";
import { checkKeys, TLS_KEYS } from "./options.js";
import { loadTls } from "./tls.js";
import type { ClientOptions } from "./types.js";

const DEV_ADDRESSES = ["127.0.0.1:7402", "127.0.0.1:7412", "127.0.0.1:7422"];

const PEM_HEADER = "-----BEGIN ";

type Variable = "urls" | "endpoints" | "tls" | "ca" | "cert" | "key" | "credentialFile";

/** Returns the variables that hold a client's settings. An empty variable counts as absent. */
export function readEnvironment(): Partial<Record<Variable, string>> {
  const { env } = process;
  return {
    urls: env.LOCKD_URLS || undefined,
    endpoints: env.LOCKD_ENDPOINTS || undefined,
    tls: env.LOCKD_TLS || undefined,
    ca: env.LOCKD_TLS_CA || undefined,
    cert: env.LOCKD_TLS_CERT || undefined,
    key: env.LOCKD_TLS_KEY || undefined,
    credentialFile: env.LOCKD_CREDENTIAL_FILE || undefined,
  };
}

/** A client that has addresses from elsewhere ignores LOCKD_CONFIG, which may be meant for another cluster. */
export function findConfigPath(urlsOption: unknown, urlsVariable = ""): string | undefined {
  return urlsOption != null || /[^\s,]/.test(urlsVariable) ? undefined : process.env.LOCKD_CONFIG;
}

export function findConfig({ urls }: ClientOptions): Config | undefined {
  const path = findConfigPath(urls, readEnvironment().urls);
  return path ? readConfig(path) : undefined;
}

export function findSettings(
  options: ClientOptions,
  config: Config | undefined,
  warn: (message: string) => void,
): Settings {
  const environment = readEnvironment();
  if (options.tls != null) checkObject("tls", options.tls);
  checkKeys(options.tls ?? {}, TLS_KEYS, warn);
  const tls = {
    ca: toPem("tls.ca", options.tls?.ca ?? environment.ca ?? config?.ca),
    cert: toPem("tls.cert", options.tls?.cert ?? environment.cert ?? config?.cert),
    key: toPem("tls.key", options.tls?.key ?? environment.key ?? config?.key),
  };
  const switchedOn = environment.tls ? isSwitchedOn(environment.tls) : config?.tls;
  const secure = Boolean(switchedOn || options.tls || tls.ca || tls.cert || tls.key);
  const addresses = givenAddresses(options.urls, environment.urls) ?? defaultAddresses(config, warn);
  refuseSecret("urls", addresses.join()); // joined, because a comma in a password splits it
  const urls = [...new Set(addresses.map((address) => toUrl(address, secure ? "https" : "http")))];

  const plain = urls.find((url) => url.startsWith("http:"));
  if (options.tls && plain) throw new TypeError(`lockd: tls is given, but ${plain} does not use it`);
  if (urls.some((url) => url.startsWith("https:"))) checkTls(tls);
  return { urls, tls };
}

export function findCredential(
  { credentialFile: given }: ClientOptions,
  config: Config | undefined,
  { urls }: Settings,
  warn: (message: string) => void,
): Credential | undefined {
  if (given != null && typeof given !== "string") throw wrongType("credentialFile", "a path", given);
  const variable = readEnvironment().credentialFile;
  const path = given || variable || config?.credentialFile;
  if (!path) return undefined;
  const setting = given ? "credentialFile" : variable ? "LOCKD_CREDENTIAL_FILE" : `credential-file in ${config?.path}`;
  for (const url of urls) {
    const { protocol, hostname } = new URL(url);
    if (protocol === "https:" || hostname === "localhost" || isLoopback(hostname)) continue;
    const rule = "a credential is sent over plain HTTP only to loopback addresses";
    throw new TypeError(`lockd: ${setting} is set, but ${url} does not use TLS: ${rule}`);
  }
  return new Credential({ path: absolute(path), setting }, warn);
}

export function splitAddresses(urls: unknown): string[] {
  return [urls].flat().flatMap((part) => {
    if (typeof part !== "string" && !(part instanceof URL)) throw wrongType("urls", "a string or strings", part);
    return String(part).match(/[^\s,]+/g) ?? [];
  });
}

function givenAddresses(option: unknown, variable: string | undefined): string[] | undefined {
  const addresses = splitAddresses(option ?? variable ?? "");
  if (addresses.length > 0) return addresses;
  if (option != null) throw new TypeError("lockd: urls has no address");
  return undefined;
}

function defaultAddresses(config: Config | undefined, warn: (message: string) => void): string[] {
  if (readEnvironment().endpoints) {
    const problem = "LOCKD_ENDPOINTS has gRPC addresses, which this client can't use";
    // A lock on localhost would not exclude the clients of the cluster that was meant.
    if (!config) throw new TypeError(`lockd: ${problem}: set LOCKD_CONFIG or LOCKD_URLS`);
    warn(`using ${config.path}, because ${problem}: put the members' HTTP addresses in LOCKD_URLS`);
  }
  return config?.urls ?? DEV_ADDRESSES;
}

function toUrl(address: string, defaultScheme: string): string {
  const text = address.includes("://") ? address : `${defaultScheme}://${address}`;
  // The address is not quoted here, because errors are logged.
  if (/^[^/]*\/\/[^/]*@/.test(text)) throw new TypeError("lockd: an address can't have a user name or a password");
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !["http:", "https:"].includes(url.protocol) || url.port === "0" || url.search || url.hash) {
    throw new TypeError(`lockd: ${JSON.stringify(address)} is not an address like host:7402 or https://host:7402/path`);
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

function isSwitchedOn(variable: string): boolean {
  if (/^(1|t|true)$/i.test(variable)) return true;
  if (/^(0|f|false)$/i.test(variable)) return false;
  throw new TypeError(`lockd: LOCKD_TLS is ${JSON.stringify(refuseSecret("LOCKD_TLS", variable))}, not true or false`);
}

function toPem(what: string, given: unknown): Pem | undefined {
  if (given === undefined) return undefined;
  if (ArrayBuffer.isView(given)) return { text: new TextDecoder().decode(given as Uint8Array) };
  if (typeof given !== "string") throw wrongType(what, "a path or PEM data", given);
  return given.includes(PEM_HEADER) ? { text: given } : { path: absolute(refuseSecret(what, given)) };
}

function checkTls(tls: Settings["tls"]): void {
  try {
    if (!tls.cert !== !tls.key) throw new Error("a certificate and its key must be given together");
    const loaded = loadTls(tls);
    for (const [field, text] of Object.entries(loaded)) {
      if (text !== undefined && !text.includes(PEM_HEADER)) throw new Error(`${field} is not in the PEM format`);
    }
    createSecureContext(loaded);
  } catch (cause) {
    throw new Error(`lockd: the TLS settings can't be used: ${messageOf(cause)}`, { cause });
  }
}
