/** Real servers as sources of an import. They end with their test. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Redis } from "ioredis";
import { onTestFinished } from "vitest";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { freePorts } from "../../support/free-ports.ts";

/** Redis 6 and 8 and Valkey 9, under the names that `.ci/install` gives them, and Redis 7.2. */
export const SERVERS: readonly string[] = [
  "redis-server-6",
  "redis-server",
  "redis-server-8",
  "valkey-server-9",
];

export interface RedisProcess {
  readonly port: number;
  readonly url: string;
  readonly folder: string;
  kill(): Promise<void>;
}

/** `settings` may be a function of the port. */
export async function startRedis(
  program: string,
  settings: Record<string, string> | ((port: number) => Record<string, string>) = {},
): Promise<RedisProcess> {
  const [[port = 0], folder] = await Promise.all([freePorts(1), testFolder()]);
  const all = {
    port: `${port}`,
    bind: "127.0.0.1",
    dir: folder,
    save: "",
    "repl-diskless-sync-delay": "0",
    "repl-backlog-size": "64mb",
    ...(typeof settings === "function" ? settings(port) : settings),
  };
  const child = spawn(
    program,
    Object.entries(all).flatMap(([name, value]) => [`--${name}`, value]),
  );
  const exited = once(child, "exit");
  const kill = async (): Promise<void> => {
    child.kill("SIGKILL");
    await exited;
  };
  onTestFinished(kill);
  let log = "";
  await new Promise((ready, failed) => {
    child.stdout.on("data", (text) => {
      log += text;
      if (log.includes("Ready to accept")) ready(null);
    });
    void exited.then(() => failed(new Error(`${program} ended: ${log}`)));
  });
  return { port, url: `redis://127.0.0.1:${port}`, folder, kill };
}

export function clientAt(port: number, options = {}): Redis {
  const redis = new Redis({ port, host: "127.0.0.1", enableReadyCheck: false, ...options });
  redis.on("error", () => undefined);
  onTestFinished(() => redis.disconnect());
  return redis;
}

/** Creates a user with the rights that the guide names, changed by `rules`. Returns a URL with its credentials. */
export async function addImportUser(
  { port, url }: RedisProcess,
  ...rules: readonly string[]
): Promise<string> {
  const redis = clientAt(port);
  const guide = readFileSync(new URL("../../../docs/guides/import.md", import.meta.url), "utf8");
  const named = /`(~\* \+psync[^`]*)`/.exec(guide)?.[1]?.split(" ") ?? [];
  const functions = (await redis.info("server")).includes("redis_version:6") ? [] : ["+function|list"];
  await redis.call("ACL", "SETUSER", "mover", "on", ">p@ss", ...named, ...functions, ...rules);
  return url.replace("//", "//mover:p%40ss@");
}
