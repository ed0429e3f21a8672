// What the worker's calls and the caller's watches have in common: sockets, requests and errors.

import net from "node:net";
import tls from "node:tls";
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
    url: string,
    private readonly files: Settings["tls"],
  ) {
    this.#url = new URL(url);
    this.#prefix = url.slice(this.#url.origin.length);
  }

  /** Reads the TLS files each time, so that it picks up renewed certificates. */
  connect(): net.Socket {
    const isSecure = this.#url.protocol === "https:";
    const host = this.#url.hostname.replace(/^\[|\]$/g, "");
    const port = Number(this.#url.port) || (isSecure ? 443 : 80);
    return isSecure
      ? tls.connect({ host, port, servername: net.isIP(host) ? undefined : host, ...loadTls(this.files) })
      : net.connect({ host, port });
  }

  encode({ path, body }: HttpRequest): string {
    const target = `${this.#prefix}${path} HTTP/1.1\r\nHost: ${this.#url.host}\r\n`;
    if (!body) return `GET ${target}\r\n`;
    return `POST ${target}Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
  }
}

export function toReply({ status, body }: Response): Reply {
  try {
    return { status, json: JSON.parse(body.toString()) };
  } catch {
    // A proxy's page may name the cause, such as a missing client certificate.
    const text = body
      .toString("utf8", 0, 1024)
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
