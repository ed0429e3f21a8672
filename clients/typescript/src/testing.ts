/// <reference lib="esnext.disposable" preserve="true" />

import { spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";

/** A running `lockd dev`: three members on this machine, with their data in a temporary directory. */
export interface Cluster extends AsyncDisposable {
  /** The HTTP addresses, for the option `urls`. */
  readonly urls: string[];
  /** The gRPC addresses, for `LOCKD_ENDPOINTS` of the command line. */
  readonly endpoints: string[];
  /** Stops the cluster and removes its data. That also happens when this process exits. */
  stop(): Promise<void>;
}

const MAX_ATTEMPTS = 20;
const MAX_LOG_LENGTH = 4096;

/**
 * Starts `lockd dev` on free ports, and resolves when it is ready. `binary` is the path of lockd. The default is the
 * variable `LOCKD`, or else lockd on the PATH.
 */
export async function startCluster(options: { binary?: string | undefined } = {}): Promise<Cluster> {
  const binary = options.binary ?? (process.env.LOCKD || "lockd");
  for (let attempt = 1; ; attempt++) {
    try {
      // These ports are below those that the system gives to outgoing connections.
      return await start(binary, randomInt(10_000, 30_000));
    } catch (error) {
      if (attempt === MAX_ATTEMPTS || !/in use/.test(String(error))) throw error;
    }
  }
}

async function start(binary: string, basePort: number): Promise<Cluster> {
  // The variables of a real cluster, such as its data directory, must not configure this one.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("LOCKD_")));
  const flags = ["--base-port", String(basePort), "--output", "json"];
  const child = spawn(binary, ["dev", ...flags], { env, stdio: ["ignore", "pipe", "pipe"] });
  const handles = [child, child.stdout as Socket, child.stderr as Socket];
  const kill = () => void child.kill();
  process.on("exit", kill);
  const closed = new Promise((resolve) => child.on("close", resolve)).then(() => process.off("exit", kill));
  const stop = async () => {
    for (const handle of handles) handle.ref?.();
    kill();
    await closed;
  };

  let log = "";
  child.stderr.on("data", (chunk) => {
    log = (log + chunk).slice(-MAX_LOG_LENGTH);
  });
  try {
    const line = await new Promise<string>((resolve, reject) => {
      createInterface({ input: child.stdout }).once("line", resolve);
      child.on("error", (error) => reject(new Error(`${error.message}: put lockd on the PATH, or name it in LOCKD`)));
      child.on("close", () => reject(new Error(log.trim() || "it exited without a message")));
    });
    const { http: urls, endpoints } = JSON.parse(line);
    for (const handle of handles) handle.unref?.(); // a test that forgets to stop the cluster still ends
    return { urls, endpoints, stop, [Symbol.asyncDispose]: stop };
  } catch (cause) {
    await stop();
    throw new Error(`lockd: ${binary} dev did not start: ${(cause as Error).message}`, { cause });
  }
}
