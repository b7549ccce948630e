/** A `redis-server` that runs scripts for comparison. It listens on a socket in a temporary folder only. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";

export class LuaReference {
  static readonly isInstalled = spawnSync("redis-server", ["--version"]).status === 0;
  readonly #folder = mkdtempSync(join(tmpdir(), "crema-fuzz-"));
  readonly #server: ChildProcess;
  readonly #client: Redis;

  constructor() {
    const path = join(this.#folder, "socket");
    const flags = ["--port", "0", "--unixsocket", path, "--save", "", "--dir", this.#folder];
    this.#server = spawn("redis-server", flags, { stdio: "ignore" });
    this.#client = new Redis({ path, retryStrategy: () => 20, maxRetriesPerRequest: 500 });
    // Connecting fails until the server listens. A lasting failure rejects the request.
    this.#client.on("error", () => {});
  }

  /** Of a script that returns a list of strings. */
  async eval(source: string): Promise<string[]> {
    const values = (await this.#client.callBuffer("eval", source, 0)) as Buffer[];
    return values.map((value) => value.toString("latin1"));
  }

  async close(): Promise<void> {
    this.#client.disconnect();
    if (this.#server.kill("SIGKILL")) await once(this.#server, "exit");
    rmSync(this.#folder, { recursive: true });
  }
}
