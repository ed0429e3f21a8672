import http from "node:http";
import https from "node:https";
import tls from "node:tls";
import { messageOf } from "../errors.js";
import type { Settings } from "../messages.js";
import { loadTls } from "../tls.js";
import type { HttpRequest, Reply } from "./protocol.js";

const MAX_RESPONSE_BYTES = 1024 * 1024;
/** Firewalls forget idle connections without telling either end, so those are closed in time. */
const AGENT_OPTIONS = { keepAlive: true, timeout: 30_000 };

/** The kept HTTP connections to one member. */
export class Connections {
  readonly #agent: http.Agent;
  readonly #request: typeof http.request;
  readonly #url: URL;
  readonly #prefix: string;

  constructor(url: string, files: Settings["tls"]) {
    this.#url = new URL(url);
    this.#prefix = url.slice(this.#url.origin.length);
    const isSecure = this.#url.protocol === "https:";
    this.#request = isSecure ? https.request : http.request;
    this.#agent = isSecure ? secureAgent(files) : new http.Agent(AGENT_OPTIONS);
  }

  /** Makes the request, and calls `done` exactly once. The timeout runs from the lookup to the last byte. */
  send(request: HttpRequest, timeoutMs: number, done: (reply: Reply) => void): void {
    let current: http.ClientRequest | undefined;
    let isDone = false;
    const finish = (reply: Reply) => {
      if (isDone) return;
      isDone = true;
      clearTimeout(timer);
      if (reply.status === 0) current?.destroy();
      done(reply);
    };
    const fail = (error: unknown) => finish({ status: 0, error: describe(error) });
    const timer = setTimeout(
      () => finish({ status: 0, error: `no answer within ${Math.round(timeoutMs)} ms`, timedOut: true }),
      timeoutMs,
    );
    const attempt = () => {
      try {
        const outgoing = this.#open(request);
        current = outgoing;
        let hasResponse = false;
        outgoing.on("response", (response) => {
          hasResponse = true;
          read(response, finish, fail);
        });
        // The server may close a kept connection at any time, which is no fault of the member.
        outgoing.on("error", (error) => (outgoing.reusedSocket && !hasResponse && !isDone ? attempt() : fail(error)));
        outgoing.end(request.body);
      } catch (error) {
        fail(error);
      }
    };
    attempt();
  }

  close(): void {
    this.#agent.destroy();
  }

  #open({ path, body }: HttpRequest): http.ClientRequest {
    const { hostname, port } = this.#url;
    return this.#request({
      agent: this.#agent,
      host: hostname.startsWith("[") ? hostname.slice(1, -1) : hostname,
      port,
      method: body ? "POST" : "GET",
      path: this.#prefix + path,
      headers: body ? { "Content-Type": "application/json", "Content-Length": Buffer.byteLength(body) } : {},
    });
  }
}

/** Returns an agent that reads the files for each new connection, so that it picks up renewed certificates. */
function secureAgent(files: Settings["tls"]): https.Agent {
  const agent = new https.Agent(AGENT_OPTIONS);
  agent.createConnection = (options) => tls.connect({ ...(options as tls.ConnectionOptions), ...loadTls(files) });
  return agent;
}

function read(response: http.IncomingMessage, finish: (reply: Reply) => void, fail: (error: unknown) => void): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  response.on("data", (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > MAX_RESPONSE_BYTES) fail(new Error("the response has more than 1 MiB"));
    else chunks.push(chunk);
  });
  response.on("error", fail);
  response.on("end", () => finish({ status: response.statusCode ?? 0, json: parse(Buffer.concat(chunks)) }));
}

function parse(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString());
  } catch {
    return undefined; // the status says all that there is to know
  }
}

/** A name with several addresses fails with an error for each. */
function describe(error: unknown): string {
  return (error instanceof AggregateError ? error.errors : [error]).map(messageOf).join(", ").trim();
}
