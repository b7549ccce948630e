/**
 * The data directories of every release open: nothing is missing, expired, or counted twice, however they were synced and however
 * their nodes ended.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { readCheckpoint } from "../../src/consensus/disk/checkpoint-file.ts";
import { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN } from "../../src/foundation/base/cluster-version.ts";
import { decodeSnapshotChunk } from "../../src/storage/shard-codec/snapshot-codec.ts";
import { crema, redisAt, testFolder } from "../integration/durability/backup-process.ts";
import { DurableFleet } from "../integration/durability/durable-fleet.ts";
import { freePorts, TestCluster } from "../integration/harness.ts";
import type { NodeProcess } from "../integration/node-process.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { amount, ends } from "../support/amount.ts";
import { RespClient } from "../support/resp-client.ts";
import { importFrom, OLD_RELEASES, oldRelease } from "./old-release.ts";

/** Enough for several checkpoints of each shard, with the smallest log that a node may keep. */
const KEYS = 400;
const VALUE = "v".repeat(1_000);
const FLAGS = { shards: "3", "checkpoint-log-bytes": "64kb", "log-level": "info" };
const HOUR_MS = 3_600_000;

/** A node that lives in one folder, and what it was told. */
class Tenant {
  readonly #cluster: TestCluster;
  readonly #flags: Readonly<Record<string, string>>;
  readonly #values = new Map<string, string>();
  #count = 0;
  #lives = 0;

  constructor(cluster: TestCluster, flags: Readonly<Record<string, string>>) {
    this.#cluster = cluster;
    this.#flags = flags;
  }

  launch(folder?: string): NodeProcess {
    return this.#cluster.launch({ ...FLAGS, ...this.#flags }, [], [], folder);
  }

  /** Opens the directory with the release in `folder`, compares all that it holds, and writes more. */
  async live(folder: string | undefined): Promise<NodeProcess> {
    const node = this.launch(folder);
    await node.untilReady();
    const client = await RespClient.open(node.respPort);
    await this.#compare(client);
    const life = ++this.#lives;
    const writes: Promise<unknown>[] = [];
    for (let at = 0; at < KEYS; at++) {
      const [key, value] = [`key:${at % 2 === 0 ? life : 0}:${at}`, `${life}:${VALUE}`];
      this.#values.set(key, value);
      writes.push(client.ask("SET", key, value, ...(at % 5 === 0 ? ["PX", String(HOUR_MS)] : [])));
      writes.push(client.ask("INCR", "count"));
      this.#count++;
    }
    await Promise.all(writes);
    client.close();
    return node;
  }

  async #compare(client: RespClient): Promise<void> {
    expect(await client.ask("GET", "count")).toBe(this.#count === 0 ? null : String(this.#count));
    const keys = [...this.#values.keys()];
    const [found, left] = await Promise.all([
      Promise.all(keys.map((key) => client.ask("GET", key))),
      Promise.all(keys.map((key) => client.ask("PTTL", key))),
    ]);
    for (const [at, key] of keys.entries()) {
      expect(found[at], key).toBe(this.#values.get(key));
      const expires = Number(key.split(":")[2]) % 5 === 0;
      if (expires) expect(Number(left[at]), key).toBeGreaterThan(HOUR_MS - 120_000);
      else expect(left[at], key).toBe(-1);
    }
  }
}

const formatOf = (folder: string): unknown =>
  JSON.parse(readFileSync(join(folder, "crema.json"), "utf8")).format;

/** The types of the records in the checkpoints of shards. */
function recordTypesIn(folder: string): string[] {
  return readdirSync(folder)
    .filter((file) => /^group-[1-9].*\.ckpt$/.test(file))
    .flatMap((file) => Array.from(readCheckpoint(join(folder, file)), decodeSnapshotChunk))
    .flatMap(({ records }) => records.map(({ type }) => type));
}

it.for(ends(OLD_RELEASES))(
  "a directory of %s opens whole, and also with the last release until its cluster is upgraded",
  async (release, context) => {
    const [old, last] = [oldRelease(context, release), oldRelease(context)];
    const root = mkdtempSync(join(tmpdir(), "crema-upgrade-"));
    const cluster = new TestCluster();
    onTestFinished(() => rmSync(root, { recursive: true, force: true }));
    const policies = ["always", "interval:50", "never"];
    await Promise.all(
      policies.slice(0, amount(release === "0.1.0" ? 1 : 2, policies.length)).map(async (fsync, at) => {
        const folder = join(root, String(at));
        const tenant = new Tenant(cluster, { fsync, "data-dir": folder });
        await (await tenant.live(old)).kill();
        expect(readdirSync(join(folder, "checkpoints")).length).toBeGreaterThan(0);
        await (await tenant.live(undefined)).kill();
        await (await tenant.live(last)).terminate();
        const node = await tenant.live(undefined);
        expect(formatOf(folder)).toBe(CLUSTER_VERSION_MIN);
        expect(await crema(node, "upgrade")).toMatchObject({ code: 0, errors: "" });
        await waitUntil(
          "the directory says so",
          5_000,
          () => formatOf(folder) === CLUSTER_VERSION_MAX || null,
        );
        await node.terminate();
        await (await tenant.live(undefined)).terminate();
        expect(recordTypesIn(join(folder, "checkpoints"))).toContain("block");
        const refused = tenant.launch(last);
        expect(await refused.exited).toMatchObject({ code: 1 });
        expect(refused.lines.join("\n")).toMatch(
          new RegExp(
            `CREMA_STORE_FORMAT.*(has format|at version) ${CLUSTER_VERSION_MAX}.*use the release that wrote it`,
          ),
        );
      }),
    );
  },
);

const WRITERS = 12;
const keysOf = (writer: number): string[] => Array.from({ length: 6 }, (_, at) => `${writer}:${at}`);

/** Kills `fleet` during writes across shards, which leaves uncommitted entries and prepared transactions. Returns each writer's last acknowledged round. */
async function killUnderLoad(fleet: DurableFleet): Promise<number[]> {
  const rounds = Array.from({ length: WRITERS }, () => 0);
  const writers = rounds.map(async (_, writer) => {
    const client = await RespClient.open(fleet.respPorts[writer % fleet.size]);
    const write = (round: number) =>
      client.send("MSET", ...keysOf(writer).flatMap((key) => [key, String(round)])).catch(() => null);
    while (rounds[writer] < 100_000 && (await write(rounds[writer] + 1)) === "OK") rounds[writer]++;
  });
  await waitUntil("every writer is served", 60_000, () => rounds.every((round) => round >= 10) || null);
  await Promise.all([fleet.kill([0, 1, 2].slice(0, fleet.size)), ...writers]);
  fleet.folder = undefined;
  return rounds;
}

/** Every release runs on one machine at least. A fleet of three also loses a disk. */
const KILLED_FLEETS = OLD_RELEASES.map(
  (release) => [release, ends(OLD_RELEASES).includes(release) ? 3 : 1] as const,
);

it.for(KILLED_FLEETS)(
  "a fleet of %s and size %i that was killed under load opens whole from a majority of its disks",
  async ([release, size], context) => {
    const fleet = await DurableFleet.start(size, FLAGS, oldRelease(context, release));
    const rounds = await killUnderLoad(fleet);
    if (size > 1) rmSync(fleet.dataDir(0), { recursive: true });
    await fleet.startStopped();
    const redis = redisAt(fleet.node(0));
    for (const [writer, round] of rounds.entries()) {
      // A key is locked until its transaction is resolved.
      const values = await waitUntil("the keys are readable", 60_000, () => redis.mget(keysOf(writer)));
      for (const value of values) expect([round, round + 1]).toContain(Number(value));
      // In 0.1.0, an MSET is atomic only within a shard.
      if (release !== "0.1.0") expect(new Set(values).size).toBe(1);
    }
    expect((await fleet.node(0).status()).clusterVersion).toBe(CLUSTER_VERSION_MIN);
    expect(await crema(fleet.node(1 % size), "check-replicas")).toMatchObject({ code: 0, errors: "" });
  },
);

it("the last disk of an old fleet says why it waits, and serves after a forced recovery", async (context) => {
  const fleet = await DurableFleet.start(3, FLAGS, oldRelease(context, "0.4.0"));
  const redis = redisAt(fleet.node(0));
  await redis.set("kept", "yes");
  await expect.poll(() => fleet.node(0).httpText("/kv/kept?consistency=local")).toBe("yes");
  await fleet.kill([0, 1, 2]);
  fleet.folder = undefined;
  const [port] = await freePorts(1);
  const node = fleet.launch(0, { "http-port": String(port), machine: "first" });
  const reason = async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).text();
  await expect.poll(reason).toContain("'crema recover'");
  const address = { ready: { http: `127.0.0.1:${port}` } };
  await expect.poll(() => crema(address, "recover", "--force")).toMatchObject({ code: 0 });
  await node.untilReady();
  await expect.poll(() => redisAt(node).get("kept")).toBe("yes");
  expect((await node.status()).clusterVersion).toBe(CLUSTER_VERSION_MIN);
});

it("a lock and the tags that a program of 0.2.0 has stored keep their meaning", async (context) => {
  const old = oldRelease(context, "0.2.0");
  const cluster = new TestCluster();
  const flags = { "data-dir": await testFolder() };
  const first = cluster.launch(flags, [], [], old);
  const writer = await (await importFrom(old, "src/client-index")).CremaClient.connect({
    nodes: [(await first.untilReady()).cluster],
    requestTimeoutMs: 1_000,
  });
  const { token } = await writer.lock("held", { ttlMs: HOUR_MS });
  await writer.getOrSet("tagged", () => "old", { tags: ["news"] });
  await first.kill();
  await writer.close();

  const client = await CremaClient.connect({ nodes: [(await cluster.launch(flags).untilReady()).cluster] });
  onTestFinished(() => client.close());
  expect(await client.tryLock("held")).toBeNull();
  await client.delete("lock:held");
  expect((await client.lock("held")).token).toBeGreaterThan(token);
  expect(await client.getOrSet("tagged", () => "new")).toBe("old");
  await client.invalidateTag("news");
  expect(await client.getOrSet("tagged", () => "new")).toBe("new");
});
