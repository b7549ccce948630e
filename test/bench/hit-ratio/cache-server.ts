/** A server of the Redis protocol that is used as a cache. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startRedis } from "../clusters/redis.ts";
import { askOnce } from "../load/ask-once.ts";
import { findPrograms, pathOf } from "../programs.ts";

const TIMEOUT_MS = 30_000;

export class CacheServer {
  readonly #port: number;
  readonly #pid: number;
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<string>;

  constructor(port: number, pid: number) {
    this.#port = port;
    this.#pid = pid;
    this.#socket = connect(port, "127.0.0.1").setNoDelay().setEncoding("latin1");
    this.#chunks = this.#socket[Symbol.asyncIterator]();
  }

  /** Returns the number of hits. `SET NX` uses a present key and stores an absent one, so pipelining keeps the order of the requests. */
  async request(keys: readonly number[], value: string): Promise<number> {
    const replies = await this.#send(keys.map((key) => ["SET", `key:${1e11 + key}`, value, "NX"]));
    return replies.filter((reply) => reply === "$-1").length;
  }

  async keyCount(): Promise<number> {
    return Number((await this.#send([["DBSIZE"]]))[0].slice(1));
  }

  async configure(name: string, value: string | number): Promise<void> {
    await this.#send([["CONFIG", "SET", name, String(value)]]);
  }

  async usedBytes(): Promise<number> {
    return Number(/used_memory:(\d+)/.exec(await askOnce(this.#port, TIMEOUT_MS, "INFO", "memory"))?.[1]);
  }

  get peakResidentBytes(): number {
    return 1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${this.#pid}/status`, "utf8"))?.[1]);
  }

  close(): void {
    this.#socket.destroy();
  }

  /** For commands whose reply is one line. */
  async #send(commands: readonly (readonly string[])[]): Promise<string[]> {
    let request = "";
    for (const args of commands) {
      request += `*${args.length}\r\n`;
      for (const arg of args) request += `$${arg.length}\r\n${arg}\r\n`;
    }
    this.#socket.write(request, "latin1");
    const lines = [""];
    while (lines.length <= commands.length) {
      const { done, value } = await this.#chunks.next();
      if (done) throw new Error("the server has closed the connection");
      lines.push(...`${lines.pop()}${value}`.split("\r\n"));
    }
    const error = lines.find((line) => line.startsWith("-"));
    if (error !== undefined) throw new Error(`the server has replied ${error}`);
    return lines.slice(0, -1);
  }
}

/** Runs `use` with a new redis-server that has no limit yet. */
export async function withRedis<Result>(
  policy: "lru" | "lfu",
  use: (server: CacheServer) => Promise<Result>,
): Promise<Result> {
  const program = pathOf(findPrograms().redis);
  const folder = mkdtempSync(join(tmpdir(), "crema-hit-ratio-"));
  const redis = await startRedis(program, folder, { durable: false, replicas: 0 });
  const server = new CacheServer(redis.ports[0], redis.pids[0]);
  try {
    await server.configure("maxmemory-policy", `allkeys-${policy}`);
    return await use(server);
  } finally {
    server.close();
    await redis.close();
    rmSync(folder, { recursive: true });
  }
}
