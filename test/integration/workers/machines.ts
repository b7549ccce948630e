/** Real `crema-node --workers` processes for tests. */
import { expect, onTestFinished } from "vitest";
import type { ClusterStatus } from "../../../src/index.ts";
import { RespClient } from "../../support/resp-client.ts";
import type { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";

export const QUIET = { "log-level": "info" };

/** The ids of all processes that `machine` has started as worker `number`, or as any worker. */
export function workerPids(machine: NodeProcess, number?: number): number[] {
  const started = machine.lines
    .filter((line) => line.includes("started worker"))
    .map((line) => JSON.parse(line));
  return started.filter(({ worker }) => number === undefined || worker === number).map(({ pid }) => pid);
}

export function signalWorker(machine: NodeProcess, number: number, signal: NodeJS.Signals = "SIGKILL"): void {
  process.kill(workerPids(machine, number).at(-1) as number, signal);
}

export async function connect(machine: NodeProcess): Promise<RespClient> {
  const client = await RespClient.open(machine.respPort);
  onTestFinished(() => client.close());
  return client;
}

/** A connection that worker `number` has accepted. */
export function connectTo(machine: NodeProcess, number: number): Promise<RespClient> {
  return waitUntil(`worker ${number} accepts a connection`, 30_000, async () => {
    const client = await connect(machine);
    if (String(await client.ask("INFO", "server")).includes(`crema_worker:${number}\r`)) return client;
    client.close();
    return null;
  });
}

/** Resolves when the cluster has exactly `members` members, all alive, and each shard is as assigned, with every member holding one. */
export function untilSpread(machine: NodeProcess, members: number): Promise<ClusterStatus> {
  return waitUntil(`the shards are spread over ${members} members`, 60_000, async () => {
    const status = await machine.status();
    expect(status.members.map(({ state }) => state)).toEqual(Array(members).fill("alive"));
    for (const { leader, voters, wanted, learners, joint } of [status.system, ...status.shards])
      expect([leader, voters.toSorted(), learners, joint]).toEqual([wanted[0], wanted.toSorted(), [], false]);
    expect(new Set(status.shards.flatMap(({ voters }) => voters)).size).toBe(members);
    expect(JSON.parse(await machine.httpText("/rebalance")).moves).toEqual([]);
    return status;
  });
}

const keysOf = (count: number) => Array.from({ length: count }, (_, at) => `key:${at}`);

export async function fill(client: RespClient, count: number, padding = ""): Promise<void> {
  await Promise.all(keysOf(count).map((key) => client.ask("SET", key, key + padding)));
}

/** How many of the keys that {@link fill} wrote are there. */
export async function kept(client: RespClient, count: number, padding = ""): Promise<number> {
  const found = await Promise.all(
    keysOf(count).map(async (key) => (await client.ask("GET", key)) === key + padding),
  );
  return found.filter(Boolean).length;
}

export function untilLogged(machine: NodeProcess, text: string): Promise<string> {
  return waitUntil(
    `'${text}' is logged`,
    60_000,
    () => machine.lines.find((line) => line.includes(text)) ?? null,
  );
}
