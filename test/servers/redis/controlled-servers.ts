/** Servers on which one test runs unchanged: Redis 8 as the control, a single node, and a cluster with several shards. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { afterAll, beforeAll, expect, vi } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { freePorts } from "../../support/free-ports.ts";
import { lacksPrograms } from "../../support/requirements.ts";
import { RespTestClient, type Value } from "../../support/resp-client.ts";

export class ControlledServer {
  readonly name: string;
  /** The ports of all its nodes. */
  ports: readonly number[] = [];
  readonly #clients: RespTestClient[] = [];
  #own: Promise<RespTestClient> | undefined;

  constructor(name: string) {
    this.name = name;
  }

  /** Connects to the node with this index, or to the only one. */
  async connect(node = 0): Promise<RespTestClient> {
    const client = await RespTestClient.open(this.ports[node % this.ports.length]);
    this.#clients.push(client);
    return client;
  }

  /** Sends a command on a connection that is kept for this. */
  async ask(...args: readonly string[]): Promise<Value> {
    this.#own ??= this.connect();
    return (await this.#own).ask(...args);
  }

  disconnect(): void {
    for (const client of this.#clients) client.destroy();
  }
}

/** Starts the servers before the tests of the calling file, and stops them afterwards. */
export function controlledServers() {
  const isMissing = lacksPrograms("redis-server-8");
  const [redis, node, cluster] = ["Redis", "one node", "three nodes with four shards"].map(
    (name) => new ControlledServer(name),
  );
  const all = [redis, node, cluster];
  const stops: (() => Promise<unknown>)[] = [];

  async function startRedis(): Promise<readonly number[]> {
    const ports = await freePorts(1);
    const flags = ["--port", `${ports[0]}`, "--bind", "127.0.0.1", "--dir", tmpdir(), "--save", ""];
    const child = spawn("redis-server-8", flags);
    const exited = once(child, "exit");
    stops.push(() => (child.kill("SIGKILL") ? exited : Promise.resolve()));
    await new Promise((ready, failed) => {
      child.stdout.on("data", (text) => String(text).includes("Ready to accept") && ready(null));
      void exited.then(() => failed(new Error("redis-server-8 has ended")));
    });
    return ports;
  }

  async function startNodes(count: number, shards: number): Promise<readonly number[]> {
    const nodes: CremaNode[] = [];
    stops.push(() => Promise.all(nodes.map((each) => each.terminate())));
    while (nodes.length < count) {
      const seeds = nodes.map(({ clusterAddress }) => clusterAddress);
      nodes.push(await CremaNode.open({ port: 0, respPort: 0, shards, seeds }));
    }
    await vi.waitFor(async () => {
      const status = await nodes[0].status();
      expect(status.shards.map(({ voters }) => voters.length)).toEqual(Array(shards).fill(count));
    }, 30_000);
    return nodes.map(({ respAddress }) => respAddress.port);
  }

  beforeAll(async () => {
    if (isMissing) return;
    [redis.ports, node.ports, cluster.ports] = await Promise.all([
      startRedis(),
      startNodes(1, 1),
      startNodes(3, 4),
    ]);
  }, 60_000);
  afterAll(async () => {
    for (const server of all) server.disconnect();
    await Promise.all(stops.map((stop) => stop()));
  });
  return { isMissing, redis, node, cluster, all };
}
