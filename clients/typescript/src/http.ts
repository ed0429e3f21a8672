// What the worker's calls and the caller's watches have in common: sockets, requests and errors.

import net from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import tls from "node:tls";
import { steady } from "./clock.js";
import { type Credential, isLoopback } from "./credential.js";
import { ask, join, type Link, race } from "./dial.js";
import { messageOf } from "./errors.js";
import type { Settings } from "./messages.js";
import type { Directory, Lookup, Name } from "./names.js";
import { loadTls } from "./tls.js";
import type { HttpRequest, Reply } from "./worker/protocol.js";
import type { Response } from "./worker/response.js";

/** How long a dial waits for a lookup if the name has addresses from before. */
const BRIEF_WAIT_MS = 50;
const STATUS_TIMEOUT_MS = 30_000;
const STATUS: HttpRequest = { path: "/v1/status" };

/** Where a member serves HTTP. */
export class Endpoint {
  readonly #url: URL;
  readonly #prefix: string;
  readonly #isSecure: boolean;
  readonly #port: number;
  readonly #name: Name;
  readonly #identityCalls = new Set<AbortController>();

  constructor(
    readonly url: string,
    private readonly directory: Directory,
    private readonly files: Settings["tls"],
    readonly credential?: Credential,
  ) {
    this.#url = new URL(url);
    this.#prefix = url.slice(this.#url.origin.length);
    this.#isSecure = this.#url.protocol === "https:";
    this.#port = Number(this.#url.port) || (this.#isSecure ? 443 : 80);
    this.#name = directory.nameOf(url);
  }

  /** Resolves with a connection to this cluster. `progress.isResolving` stays true if the signal ends a lookup. */
  async connect(signal: AbortSignal, progress = { isResolving: false }): Promise<Link> {
    const { host } = this.#name;
    if (net.isIP(host)) {
      this.directory.refresh();
      return this.#dial([host], signal);
    }
    return this.#dialName(await this.#lookUp(signal, progress), signal);
  }

  /** Has the next connection try the name's other addresses first. */
  demote(address: string): void {
    this.#name.demote(address, this.#port);
  }

  /** Is called after a good answer. It learns, beside the client's calls, what it will need if the resolver fails. */
  prepareForOutage(): void {
    if (!this.directory.needsDns) return;
    this.directory.refresh();
    // Servers that want a credential tell their identity to nobody else, and an unconfirmed one must not get it.
    if (!this.credential && !this.#verifies && this.directory.claimIdentityCall()) void this.#learnIdentity();
  }

  /** Ends the calls that `prepareForOutage` may have started. */
  close(): void {
    for (const call of this.#identityCalls) call.abort();
  }

  /** Says who has not answered, for the message of a timeout. */
  culprit({ isResolving }: { isResolving: boolean }): string {
    return isResolving ? ` from the resolver for ${this.#name.host}` : "";
  }

  encode({ path, body }: HttpRequest, credential: string | undefined): string {
    const authorization = credential ? `Authorization: Bearer ${credential}\r\n` : "";
    const target = `${this.#prefix}${path} HTTP/1.1\r\nHost: ${this.#url.host}\r\n${authorization}`;
    if (!body) return `GET ${target}\r\n`;
    return `POST ${target}Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
  }

  /** Tells whether TLS proves that the server has the member's name. */
  get #verifies(): boolean {
    return this.#isSecure && process.env.NODE_TLS_REJECT_UNAUTHORIZED !== "0";
  }

  /** Addresses that are not fresh are used only if they can be confirmed. */
  get #hasTargets(): boolean {
    const { addresses, isFresh } = this.#name;
    return Boolean(addresses?.length) && (isFresh || this.#verifies || this.directory.hasIdentity);
  }

  /** Waits until the name's addresses are as good as they will get in time. The lookup may still be running. */
  async #lookUp(signal: AbortSignal, progress: { isResolving: boolean }): Promise<Lookup> {
    const lookup = this.#name.lookUp();
    this.directory.refresh();
    progress.isResolving = true;
    await join(lookup.done, signal, lookup.began + BRIEF_WAIT_MS - steady());
    if (!this.#hasTargets) await join(lookup.done, signal);
    progress.isResolving = false;
    return lookup;
  }

  /** Begins again if the lookup brings other addresses during the dial. */
  async #dialName(lookup: Lookup, signal: AbortSignal): Promise<Link> {
    const name = this.#name;
    if (!this.#hasTargets) throw lookup.error ?? new Error(`the resolver has no present address for ${name.host}`);
    const [targets, wasFresh, wasRunning] = [name.targets(this.#port), name.isFresh, lookup.isRunning];
    // The settings allow the name "localhost", but the resolver decides what that means.
    if (this.credential && !this.#isSecure && !targets.every(isLoopback)) {
      throw new Error(`${name.host} is not a loopback address, so the credential needs TLS`);
    }
    const hasMoved = () => wasRunning && !lookup.isRunning && !haveSameItems(name.addresses ?? [], targets);
    const link = await this.#dial(targets, signal, lookup.done.then(hasMoved)).catch((error) => {
      if (signal.aborted || !hasMoved()) throw error;
    });
    if (!link) return this.#dialName(lookup, signal);
    const isFresh = wasFresh || (name.isFresh && name.addresses?.includes(link.address));
    if (!isFresh && !this.#verifies) await this.#confirm(link, signal);
    return link;
  }

  /** Reads the TLS files each time, so that it picks up renewed certificates. */
  #dial(targets: string[], signal: AbortSignal, moved?: Promise<boolean>): Promise<Link> {
    const [port, name] = [this.#port, this.#name.host];
    const secure = this.#isSecure && { servername: net.isIP(name) ? undefined : name, ...loadTls(this.files) };
    const open = (host: string) => (secure ? tls.connect({ host, port, ...secure }) : net.connect({ host, port }));
    const demote = (address: string) => this.demote(address);
    return race(targets, { open, event: secure ? "secureConnect" : "connect", demote, moved }, signal);
  }

  /** Another cluster may have got a remembered address since. */
  async #confirm({ socket, address }: Link, signal: AbortSignal): Promise<void> {
    try {
      const response = await ask(socket, this.encode(STATUS, undefined), signal);
      if (response.isReusable && this.directory.confirms(toReply(response, undefined).json)) return;
      throw new Error(`${this.#name.host} does not resolve, and this cluster is not at its last address`);
    } catch (error) {
      socket.destroy();
      this.demote(address);
      throw error;
    }
  }

  async #learnIdentity(): Promise<void> {
    const call = new AbortController();
    this.#identityCalls.add(call);
    const timer = setTimeout(() => call.abort(), STATUS_TIMEOUT_MS).unref();
    let link: Link | undefined;
    try {
      link = await this.connect(call.signal);
      const response = await ask(link.socket.unref(), this.encode(STATUS, undefined), call.signal);
      this.directory.learn(toReply(response, undefined).json);
    } catch {
      // It is tried again after a later answer.
    }
    clearTimeout(timer);
    this.#identityCalls.delete(call);
    link?.socket.destroy();
  }
}

/** The credentials that one request shows to a member, until it accepts one. */
export class Login {
  /** The credential for the next attempt, if the client has any. */
  shown: string | undefined;
  readonly #refusals = new Map<string, Reply>();

  constructor(private readonly endpoint: Endpoint) {
    this.shown = endpoint.credential?.choose(endpoint.url, this.#refusals);
  }

  /** Takes the reply to an attempt. Returns that of the request, or undefined if another credential is to be shown. */
  settle(reply: Reply): Reply | undefined {
    const { credential, url } = this.endpoint;
    if (!credential || !this.shown) return reply;
    credential.note(url, this.shown, reply.status);
    if (reply.status !== 401) return reply;
    this.#refusals.set(this.shown, reply);
    this.shown = credential.choose(url, this.#refusals);
    return this.shown ? undefined : (this.#refusals.get(credential.current()) ?? reply);
  }
}

export function toReply({ status, body }: Response, credential: string | undefined): Reply {
  // A proxy's error page may quote the request, and errors quote that page.
  const content =
    credential && status !== 200 ? body.toString().replaceAll(credential, "[credential]") : body.toString();
  try {
    return { status, json: JSON.parse(content) };
  } catch {
    // A proxy's page may name the cause, such as a missing client certificate.
    const text = content
      .slice(0, 1024)
      .replace(/(<[^<>]*>|\s)+/g, " ")
      .trim()
      .slice(0, 120);
    return { status, json: status !== 200 && text ? { message: `HTTP ${status}: ${text}` } : undefined };
  }
}

function haveSameItems(a: string[], b: string[]): boolean {
  return a.every((each) => b.includes(each)) && b.every((each) => a.includes(each));
}

/** A name with several addresses fails with an error for each. */
export function describe(error: unknown): string {
  return (error instanceof AggregateError ? error.errors : [error]).map(messageOf).join(", ").trim();
}
