/**
 * One data directory, opened by both releases in turn: nothing is missing, expired, or counted twice, however it was synced and
 * however its node ended.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readCheckpoint } from "../../src/consensus/disk/checkpoint-file.ts";
import { CLUSTER_VERSION_MAX } from "../../src/foundation/base/cluster-version.ts";
import { decodeSnapshotChunk } from "../../src/storage/shard-codec/snapshot-codec.ts";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import type { NodeProcess } from "../integration/node-process.ts";
import { RespClient } from "../integration/resp-client.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { amount } from "../support/amount.ts";
import { OLD_RELEASES, oldRelease, VERSION_OF } from "./old-release.ts";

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

it.for(OLD_RELEASES)(
  "a directory of %s goes to this release and back whole, until its cluster is upgraded",
  async (release, context) => {
    const old = oldRelease(context, release);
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
        await (await tenant.live(old)).terminate();
        const node = await tenant.live(undefined);
        expect(formatOf(folder)).toBe(VERSION_OF[release]);
        expect(await crema(node, "upgrade")).toMatchObject({ code: 0, errors: "" });
        await waitUntil(
          "the directory says so",
          5_000,
          () => formatOf(folder) === CLUSTER_VERSION_MAX || null,
        );
        await node.terminate();
        // The first of these writes checkpoints with key blocks, and the second starts from them.
        await (await tenant.live(undefined)).kill();
        await (await tenant.live(undefined)).terminate();
        expect(recordTypesIn(join(folder, "checkpoints"))).toContain("block");
        const refused = tenant.launch(old);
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
