// A cluster with TLS and access rules, as `lockd setup` writes it, and the commands that its users run.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { freeBasePort } from "./cluster.mjs";

const configOf = (name) => `--config=lockd-cluster/${name}/lockd.yaml`;

/** Returns the next line of a process that matches a pattern. */
function nextLine({ lines, exited }, pattern) {
  return new Promise((resolve, reject) => {
    lines.on("line", (line) => pattern.test(line) && resolve(line));
    exited.then(([code]) => reject(new Error(`lockd has exited with ${code} before it printed ${pattern}`)));
  });
}

export class InstalledCluster {
  #processes = [];

  static async start(t, ids = [1, 2, 3]) {
    const cluster = new InstalledCluster();
    cluster.directory = await mkdtemp(`${tmpdir()}/installed-`);
    t.after(() => cluster.#stop());
    await cluster.#run("setup", `--base-port=${await freeBasePort()}`, ...ids.map((id) => `127.0.0.${id}`));
    const serve = (id) => cluster.#spawn("stderr", "serve", configOf(`member-${id}`), `--data=data-${id}`);
    cluster.members = ids.map(serve);
    const upgraded = cluster.#allLog(/"version":(\d+),"supported":\1/);
    await Promise.all([upgraded, cluster.#run("init", configOf("admin"), "--timeout=1m")]);
    return cluster;
  }

  async #stop() {
    for (const { child, exited } of this.#processes.reverse()) {
      child.kill();
      await exited;
    }
    await rm(this.directory, { recursive: true });
  }

  #run(...args) {
    return promisify(execFile)(process.env.LOCKD, args, { cwd: this.directory });
  }

  /** Starts a command, and reads the lines of its "stdout" or "stderr". */
  #spawn(stream, ...args) {
    const stdio = ["pipe", ...["stdout", "stderr"].map((name) => (name === stream ? "pipe" : "inherit"))];
    const child = spawn(process.env.LOCKD, args, { cwd: this.directory, stdio });
    this.#processes.push({ child, lines: createInterface(child[stream]), exited: once(child, "exit") });
    return this.#processes.at(-1);
  }

  #allLog(pattern) {
    return Promise.all(this.members.map((member) => nextLine(member, pattern)));
  }

  /** Adds a team, and waits until all members have noticed. */
  async addTeam(name, ...flags) {
    await Promise.all([this.#allLog(/access rules reloaded/), this.#run("access", "add", name, ...flags)]);
  }

  /** Starts a job that waits for a lock, and holds it until it is stopped. */
  ask(team, name, ...flags) {
    return this.#spawn("stdout", "lock", configOf(team), ...flags, name, "--", "sh", "-c", "echo held; exec cat");
  }

  async hold(team, name, ...flags) {
    const job = this.ask(team, name, ...flags);
    await nextLine(job, /^held$/);
    return job;
  }

  /** Starts `lockd ui`, and returns the address that it prints. */
  async ui(team) {
    return new URL(await nextLine(this.#spawn("stdout", "ui", configOf(team)), /^http/));
  }

  /** Makes a member the leader. Any member may have won the first election, and a transfer to the leader is refused. */
  async makeLeader(id) {
    try {
      await this.#run("transfer-leader", configOf("admin"), String(id));
    } catch (error) {
      if (!error.stderr?.includes("leads already")) throw error;
    }
  }

  async kill(id) {
    this.members[id - 1].child.kill("SIGKILL");
    await this.members[id - 1].exited;
  }
}
