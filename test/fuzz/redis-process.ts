/** A redis-server to compare with, started on first use if one is on the PATH. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { freePorts } from "../support/free-ports.ts";
import { RespTestClient } from "../support/resp-client.ts";

export function hasRedis72(): boolean {
  return spawnSync("redis-server", ["--version"], { encoding: "utf8" }).stdout?.includes(" v=7.2.") === true;
}

export class RedisServer {
  #process: ChildProcess | null = null;
  #client: Promise<RespTestClient | null> | null = null;

  /** null: version 7.2 is not installed. Other versions answer differently. */
  client(): Promise<RespTestClient | null> {
    this.#client ??= this.#start();
    return this.#client;
  }

  async close(): Promise<void> {
    (await this.#client)?.destroy();
    if (this.#process?.kill("SIGKILL")) await once(this.#process, "exit");
  }

  async #start(): Promise<RespTestClient | null> {
    if (!hasRedis72()) return null;
    const [port = 0] = await freePorts(1);
    const server = spawn("redis-server", [
      "--port",
      `${port}`,
      "--bind",
      "127.0.0.1",
      "--dir",
      tmpdir(),
      "--save",
      "",
    ]);
    this.#process = server;
    process.once("exit", () => server.kill("SIGKILL"));
    await new Promise((ready, failed) => {
      server.stdout.on("data", (text) => String(text).includes("Ready to accept") && ready(null));
      server.once("exit", (code) => failed(new Error(`redis-server ended with ${code}`)));
    });
    return RespTestClient.open(port);
  }
}
