// What the worker's calls and the caller's watches have in common: sockets, requests and errors.

import net from "node:net";
import tls from "node:tls";
import { type Credential, isLoopback } from "./credential.js";
import { messageOf } from "./errors.js";
import type { Settings } from "./messages.js";
import { loadTls } from "./tls.js";
import type { HttpRequest, Reply } from "./worker/protocol.js";
import type { Response } from "./worker/response.js";

/** Where a member serves HTTP. */
export class Endpoint {
  readonly #url: URL;
  readonly #prefix: string;

  constructor(
    readonly url: string,
    private readonly files: Settings["tls"],
    readonly credential?: Credential,
  ) {
    this.#url = new URL(url);
    this.#prefix = url.slice(this.#url.origin.length);
  }

  /** Reads the TLS files each time, so that it picks up renewed certificates. */
  connect(): net.Socket {
    const isSecure = this.#url.protocol === "https:";
    const host = this.#url.hostname.replace(/^\[|\]$/g, "");
    const port = Number(this.#url.port) || (isSecure ? 443 : 80);
    if (isSecure) {
      return tls.connect({ host, port, servername: net.isIP(host) ? undefined : host, ...loadTls(this.files) });
    }
    const socket = net.connect({ host, port });
    // The settings allow the name "localhost", but the resolver decides what that means.
    return socket.on("lookup", (error, address) => {
      if (error || !this.credential || isLoopback(address)) return;
      socket.destroy(new Error(`${host} is not a loopback address, so the credential needs TLS`));
    });
  }

  encode({ path, body }: HttpRequest, credential: string | undefined): string {
    const authorization = credential ? `Authorization: Bearer ${credential}\r\n` : "";
    const target = `${this.#prefix}${path} HTTP/1.1\r\nHost: ${this.#url.host}\r\n${authorization}`;
    if (!body) return `GET ${target}\r\n`;
    return `POST ${target}Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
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

/** A name with several addresses fails with an error for each. */
export function describe(error: unknown): string {
  return (error instanceof AggregateError ? error.errors : [error]).map(messageOf).join(", ").trim();
}
