/**
 * Machines get other addresses while their nodes run: a new lease of DHCP, a virtual machine that is resumed elsewhere. The names of the
 * machines follow, as DNS does; the nodes listen on all addresses and are told nothing.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import type { ClusterStatus } from "../../../src/index.ts";
import { slowdown } from "../../support/slowdown.ts";
import { DEFAULT_TIMING, TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { expectWithin, Stopwatch } from "./figures.ts";
import { Hosts, itOnHosts } from "./hosts.ts";
import { askEveryShard, untilWritten } from "./shard-witness.ts";

const SHARDS = 16;
const HOSTS = [0, 1, 2];
const PORTS = { port: "7946", "resp-port": "6380", "http-port": "7980" };

class MovingFleet {
  readonly hosts = new Hosts(HOSTS.length);
  readonly cluster = new TestCluster(DEFAULT_TIMING);
  readonly #folder = mkdtempSync(join(tmpdir(), "crema-names-"));
  readonly #names = join(this.#folder, "hosts");

  constructor() {
    onTestFinished(() => rmSync(this.#folder, { recursive: true }));
    this.tellNames();
  }

  async start(): Promise<void> {
    const seed = HOSTS.map((host) => `m${host}.test:7946`).join(",");
    const ownNames = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', this.#names];
    const nodes = HOSTS.map((host) => {
      const via = [...this.hosts.via(host), ...ownNames];
      return this.cluster.launch({ ...PORTS, seed, host: "0.0.0.0" }, ["--insecure"], via);
    });
    await Promise.all(nodes.map((node) => node.untilReady()));
    await this.untilAllAgree(30_000);
  }

  /** The names lead to where the machines are now. */
  tellNames(): void {
    const lines = HOSTS.map((host) => `${this.hosts.address(host)} m${host}.test`);
    writeFileSync(this.#names, `127.0.0.1 localhost\n${lines.join("\n")}\n`);
  }

  async status(host: number): Promise<ClusterStatus> {
    const answer = await fetch(`http://${this.hosts.address(host)}:7980/status`, {
      signal: AbortSignal.timeout(2_000 * slowdown()),
    });
    return (await answer.json()) as ClusterStatus;
  }

  /** Every node knows every member alive where its machine is, and every shard has a leader. */
  async untilAllAgree(limitMs: number): Promise<void> {
    const expected = HOSTS.map((host) => `${this.hosts.address(host)}:7946 alive`).sort();
    for (const host of HOSTS) {
      await waitUntil(`host ${host} knows where all are`, limitMs, async () => {
        const { members, shards } = await this.status(host);
        const found = members.map(({ address, state }) => `${address} ${state}`).sort();
        if (found.join() !== expected.join()) throw new Error(found.join());
        return shards.every(({ leader }) => leader !== null) || null;
      });
    }
  }

  door(host: number): `${string}:${number}` {
    return `${this.hosts.address(host)}:6380`;
  }

  async expectServing(value: string): Promise<void> {
    for (const host of HOSTS) {
      await untilWritten(this.door(host), SHARDS, 10_000, value);
      for (const answer of await askEveryShard(this.door(host), SHARDS, (key) => ["GET", key]))
        expect(answer.value).toBe(value);
    }
  }

  /** How often a member was taken for dead, as the nodes' logs tell. */
  get deaths(): number {
    const lines = this.cluster.nodes.flatMap(({ lines: all }) => all);
    return lines.filter((line) => line.includes('"event":"member-died"')).length;
  }
}

itOnHosts("a machine that is given another address stays a member, and all learn where it is", async () => {
  const fleet = new MovingFleet();
  await fleet.start();
  const since = new Stopwatch();
  fleet.hosts.readdress(2);
  fleet.tellNames();
  await fleet.untilAllAgree(30_000);
  expectWithin("moving machine: the map and gossip have its new address", since.ms, 10_000);
  await fleet.expectServing("one moved");
  expect(fleet.deaths).toBe(0);
});

itOnHosts(
  "machines that are all given other addresses at once find each other by name, and serve again",
  async () => {
    const fleet = new MovingFleet();
    await fleet.start();
    await untilWritten(fleet.door(0), SHARDS, 10_000, "kept");
    const since = new Stopwatch();
    for (const host of HOSTS) fleet.hosts.readdress(host);
    fleet.tellNames();
    await fleet.untilAllAgree(60_000);
    expectWithin("all machines moved: the map has the new addresses", since.ms, 30_000);
    for (const { value } of await askEveryShard(fleet.door(1), SHARDS, (key) => ["GET", key]))
      expect(value).toBe("kept");
    await fleet.expectServing("all moved");
  },
);
