/** A redis-server that holds the same data as we do, for a comparison of memory. */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RespClient } from "../support/resp-client.ts";

/** What `fill` makes a new redis-server use more, and its version; null where there is none (on the PATH, or where `REDIS_SERVER` says). */
export async function redisMemory(
  fill: (client: RespClient) => Promise<void>,
): Promise<{ readonly bytes: number; readonly version: string } | null> {
  const port = await freePort();
  const folder = mkdtempSync(join(tmpdir(), "crema-redis-"));
  const redis = await startRedis(port, folder);
  if (redis === null) return null;
  try {
    const client = await RespClient.open(port);
    const version = /redis_version:(\S+)/.exec(String(await client.ask("INFO", "server")))?.[1] ?? "";
    const before = await usedMemory(client);
    await fill(client);
    const bytes = (await usedMemory(client)) - before;
    client.close();
    return { bytes, version };
  } finally {
    redis.kill();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  return typeof address === "object" && address !== null ? address.port : 0;
}

/** null when there is none to be found. */
async function startRedis(port: number, folder: string): Promise<ChildProcess | null> {
  const program = process.env.REDIS_SERVER ?? "redis-server";
  const child = spawn(
    program,
    ["--port", String(port), "--save", "", "--appendonly", "no", "--dir", folder],
    {
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  return await new Promise((resolve) => {
    child.once("error", () => resolve(null));
    child.stdout?.on("data", (text: Buffer) => {
      if (text.includes("eady to accept connections")) resolve(child);
    });
  });
}

async function usedMemory(client: RespClient): Promise<number> {
  const info = String(await client.ask("INFO", "memory"));
  return Number(/used_memory:(\d+)/.exec(info)?.[1]);
}
