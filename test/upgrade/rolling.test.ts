/**
 * A fleet is upgraded machine by machine while clients write and read, and back, and up again for good. Nobody notices, nothing is lost,
 * and then the old release is refused in words that say what to do.
 */
import { expect, it } from "vitest";
import { CLUSTER_VERSION_MAX } from "../../src/foundation/base/cluster-version.ts";
import { crema } from "../integration/durability/backup-process.ts";
import { DurableFleet } from "../integration/durability/durable-fleet.ts";
import type { TestCluster } from "../integration/harness.ts";
import { WriteLoad } from "../integration/load.ts";
import type { NodeProcess } from "../integration/node-process.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { amount } from "../support/amount.ts";
import { RespClient } from "../support/resp-client.ts";
import { LAST_RELEASE, NEW_RELEASE, oldRelease } from "./old-release.ts";
import { ORDERED_KEYS, OrderedLoad } from "./ordered-load.ts";
import { ReadBackLoad } from "./read-back-load.ts";

/** Small and quiet: there are many starts, and two cores for all. */
const FLAGS = { shards: "4", "log-level": "info" };
const CLUSTER_OPTIONS = { "dead-grace": "1m", "eventual-keys": "flag:=flags", "idle-ttl": "1h" };
const LARGE_BYTES = 300_000;
const NEEDED = `need release ${NEW_RELEASE} or newer`;

/** Clients of all nodes; each moves on when its node hangs up, and repeats what had no answer, as Redis clients do. */
class Clients {
  readonly #writes: WriteLoad;
  readonly #readsBack: ReadBackLoad;
  readonly #ordered: OrderedLoad;
  readonly #ports: readonly number[];

  constructor(ports: readonly number[]) {
    this.#ports = ports;
    const options = { ports, workers: 3, depth: 4, resend: true };
    this.#writes = new WriteLoad(options).start();
    this.#readsBack = new ReadBackLoad(options).start();
    this.#ordered = new OrderedLoad({ ...options, depth: ORDERED_KEYS, pauseMs: 10 }).start();
  }

  /** They get on with it, and a value that travels apart from small ones comes from any node to any other. */
  async goOn(): Promise<void> {
    const [writes, reads] = [this.#writes.acknowledgedCount, this.#readsBack.reads];
    await waitUntil("clients are served", 20_000, () =>
      this.#writes.acknowledgedCount > writes + 20 && this.#readsBack.reads > reads + 10 ? true : null,
    );
    await this.#passLargeValues();
  }

  async #passLargeValues(): Promise<void> {
    const doors = await Promise.all(this.#ports.map((port) => RespClient.open(port)));
    const values = this.#ports.map((port) => `${port}:`.repeat(LARGE_BYTES / 6));
    for (const [at, value] of values.entries()) await doors[at]?.ask("SET", `large:${at}`, value);
    for (const door of doors) {
      for (const [at, value] of values.entries())
        expect((await door.ask("GET", `large:${at}`)) === value, `${door.door} has large:${at}`).toBe(true);
      door.close();
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#writes.stop(), this.#readsBack.stop(), this.#ordered.stop()]);
  }

  async end(nodes: readonly NodeProcess[]): Promise<void> {
    await this.stop();
    for (const { refused, unknown } of [this.#writes, this.#readsBack, this.#ordered])
      expect({ refused, unknown }).toEqual({ refused: [], unknown: [] });
    expect(this.#readsBack.stale).toEqual([]);
    expect(this.#ordered.disorders).toEqual([]);
    expect(this.#ordered.acknowledgedCount).toBeGreaterThan(100);
    for (const { respPort } of nodes) expect(await this.#writes.verify(respPort)).toEqual([]);
  }
}

const releasesAt = async (node: NodeProcess): Promise<readonly (string | null)[]> =>
  (await node.status()).members.map(({ release }) => release).sort();

/** Starts a node of the old release that knows the cluster of `member`; it waits outside, and both say why. */
async function expectRefusal(cluster: TestCluster, member: NodeProcess, old: string): Promise<void> {
  const stranger = cluster.launch({ seed: member.ready.cluster }, [], [], old);
  for (const { label, lines } of [stranger, member])
    await waitUntil(
      `${label} says what is needed`,
      20_000,
      () => lines.some((line) => line.includes(NEEDED)) || null,
    );
  expect(stranger.isReady).toBe(false);
  await stranger.kill();
}

/** Stops some machines, one after the other in order, and starts them with the release in `folder`. */
async function roll(
  fleet: DurableFleet,
  clients: Clients,
  folder: string | undefined,
  members = fleet.size,
): Promise<void> {
  fleet.folder = folder;
  for (let member = 0; member < members; member++) {
    await clients.goOn();
    expect(await fleet.stop(member)).toMatchObject({ code: 0 });
    await fleet.startStopped();
  }
}

it(`three durable machines go from ${LAST_RELEASE} to the new release, back, and there for good, under load`, async (context) => {
  const old = oldRelease(context);
  const fleet = await DurableFleet.start(3, { ...FLAGS, ...CLUSTER_OPTIONS }, old);
  const clients = new Clients(fleet.respPorts);
  const members = [0, 1, 2];
  const ids = (): readonly string[] => members.map((member) => fleet.node(member).ready.nodeId);
  const before = ids();
  await roll(fleet, clients, undefined);
  // All of them go back in the long run only: each start takes seconds.
  const back = amount(1, fleet.size);
  await roll(fleet, clients, old, back);
  await roll(fleet, clients, undefined, back);
  expect(ids()).toEqual(before);
  expect(await releasesAt(fleet.node(0))).toEqual([NEW_RELEASE, NEW_RELEASE, NEW_RELEASE]);
  expect(await crema(fleet.node(1), "upgrade")).toMatchObject({ code: 0, errors: "" });
  const config = JSON.parse((await crema(fleet.node(0), "config", "get", "--json")).output);
  expect(Object.fromEntries(config.map(({ name, clusterValue }) => [name, clusterValue]))).toMatchObject(
    CLUSTER_OPTIONS,
  );
  expect(await crema(fleet.node(1), "check-replicas")).toMatchObject({ code: 0, errors: "" });
  await clients.goOn();
  await expect.poll(() => fleet.payloadFiles(2), { timeout: 20_000 }).not.toEqual([]);

  expect(await fleet.stop(2)).toMatchObject({ code: 0 });
  fleet.folder = old;
  const refused = fleet.launch(2);
  expect(await refused.exited).toMatchObject({ code: 1 });
  expect(refused.lines.join("\n")).toContain("CREMA_STORE_FORMAT");
  fleet.folder = undefined;
  await fleet.launch(2).untilReady();
  await fleet.cluster.untilSettled();
  expect((await fleet.node(2).status()).clusterVersion).toBe(CLUSTER_VERSION_MAX);
  await clients.end(members.map((member) => fleet.node(member)));
});

it(`three machines of ${LAST_RELEASE} without disks are replaced one by one under load, and an old one is refused from then on`, async (context) => {
  const old = oldRelease(context);
  const fleet = await DurableFleet.start(3, { ...FLAGS, "data-dir": "" }, old);
  const clients = new Clients(fleet.respPorts);
  expect(await fleet.stop(0)).toMatchObject({ code: 0 });
  fleet.folder = undefined;
  await fleet.startStopped();
  expect(await releasesAt(fleet.node(0))).toEqual([LAST_RELEASE, LAST_RELEASE, NEW_RELEASE].sort());
  const early = await crema(fleet.node(0), "upgrade");
  expect(early.code).toBe(1);
  expect(early.errors).toContain(`must run release ${NEW_RELEASE} or newer first`);
  await roll(fleet, clients, undefined);
  expect(await crema(fleet.node(1), "upgrade")).toMatchObject({ code: 0, errors: "" });
  await clients.goOn();
  await expectRefusal(fleet.cluster, fleet.node(0), old);
  await clients.end([0, 1, 2].map((member) => fleet.node(member)));
});

it(`a store of ${LAST_RELEASE} keeps its default directories under load, and then survives a kill of all`, async (context) => {
  const flags = { ...FLAGS, shards: "", "data-dir": "", preset: "store", "max-memory": "256mb" };
  const fleet = await DurableFleet.start(3, flags, oldRelease(context));
  const clients = new Clients(fleet.respPorts);
  await roll(fleet, clients, undefined);
  expect(await crema(fleet.node(1), "upgrade")).toMatchObject({ code: 0, errors: "" });
  await clients.goOn();
  await clients.stop();
  await fleet.kill([0, 1, 2]);
  await fleet.startStopped();
  await clients.end([0, 1, 2].map((member) => fleet.node(member)));
});
