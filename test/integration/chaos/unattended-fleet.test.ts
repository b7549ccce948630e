/**
 * A fleet as an autoscaling group runs it: every machine has the same command line, no address is fixed, and nobody gives a command.
 * The platform's list of instances is a file.
 */
import { renameSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { Authority } from "../../support/certificates.ts";
import { newKey, SecretFile } from "../../support/secret-file.ts";
import { cremaWith, testFolder } from "../durability/backup-process.ts";
import { DEFAULT_TIMING, TestCluster, unsettledReason } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { Hosts, itOnHosts } from "./hosts.ts";

const SERVER_NAME = "cache.test";
/** Unpaced writers would use both cores for minutes. */
const WRITE_PAUSE_MS = 50;
const ADMIN = { CREMA_USER: "admin", CREMA_PASSWORD: "root" };

class ScalingGroup {
  readonly hosts;
  readonly cluster = new TestCluster(DEFAULT_TIMING);
  readonly #addresses = new Map();
  readonly #folder;
  readonly #authority;
  readonly #secret = new SecretFile(newKey());
  readonly #flags;

  constructor(hosts, folder, flags = {}) {
    this.hosts = hosts;
    this.#folder = folder;
    this.#authority = new Authority(folder, "ca");
    const { cert, key } = this.#authority.sign("server", `DNS:${SERVER_NAME}`);
    this.#publish();
    this.#flags = {
      seed: this.seed,
      "bootstrap-expect": "3",
      host: "0.0.0.0",
      port: "7946",
      "resp-port": "6380",
      "http-port": "7980",
      shards: "16",
      "secret-file": this.#secret.path,
      "server-cert": cert,
      "server-key": key,
      ...flags,
    };
  }

  get seed() {
    return `file:${join(this.#folder, "instances")}`;
  }

  get running() {
    return this.cluster.running;
  }

  async grow(count) {
    const nodes = Array.from({ length: count }, () => {
      const host = this.#addresses.size;
      const node = this.cluster.launch(this.#flags, [], this.hosts.via(host));
      this.#addresses.set(node, this.hosts.address(host));
      return node;
    });
    this.#publish();
    await Promise.all(nodes.map((node) => node.untilReady(120_000)));
  }

  async remove(nodes, manner) {
    await Promise.all(nodes.map((node) => node[manner]()));
    this.#publish();
  }

  /** Runs `crema` against the newest machine. */
  async crema(environment, ...argv) {
    const http = `https://${this.#addresses.get(this.running.at(-1))}:7980`;
    const tls = { CREMA_SERVER_CA: this.#authority.cert, CREMA_SERVER_NAME: SERVER_NAME };
    const { code, output, errors } = await cremaWith(
      { ...tls, ...environment },
      { ready: { http } },
      ...argv,
    );
    expect(code, `${output}${errors}`).toBe(0);
    return output;
  }

  /** The only commands of an operator, on the first day. */
  async createUsers() {
    const founder = { CREMA_SECRET_FILE: this.#secret.path };
    await this.crema(founder, "user", "set", "admin", "on", ">root", "~*", "+@all");
    await this.crema(
      ADMIN,
      "user",
      "set",
      "app",
      "on",
      ">pw",
      "~app:*",
      "~lock:app:*",
      "+@all",
      "-@dangerous",
    );
    await this.crema(ADMIN, "user", "set", "default", "off");
    await this.crema(ADMIN, "config", "set", "maxmemory", "256mb");
  }

  async connect(nodes = [this.seed]) {
    const login = { user: "app", password: "pw", serverCa: this.#authority.cert, serverName: SERVER_NAME };
    const client = await CremaClient.connect({ nodes, ...login });
    onTestFinished(() => client.close());
    return client;
  }

  async status() {
    const options = { ca: await readFile(this.#authority.cert), servername: SERVER_NAME, auth: "admin:root" };
    const url = `https://${this.#addresses.get(this.running.at(-1))}:7980/status`;
    const response = await new Promise((resolve, reject) => get(url, options, resolve).on("error", reject));
    return JSON.parse(await text(response));
  }

  untilSettled() {
    return waitUntil("every shard has its voters on running nodes", 180_000, async () => {
      const status = await this.status();
      const reason = unsettledReason(status, this.running);
      if (reason !== null) throw new Error(reason);
      const ids = this.running.map(({ ready }) => ready.nodeId);
      return (
        (status.system.voters.every((voter) => ids.includes(voter)) && !status.system.joint && status) || null
      );
    });
  }

  #publish() {
    const path = join(this.#folder, "instances");
    writeFileSync(`${path}.next`, this.running.map((node) => `${this.#addresses.get(node)}\n`).join(""));
    renameSync(`${path}.next`, path);
  }
}

/** Writes new keys until it is stopped, and returns those that were acknowledged. */
function startLoad(client) {
  const acknowledged = [];
  let isStopped = false;
  const writers = [0, 1].map(async (writer) => {
    for (let number = 0; !isStopped; number++) {
      const key = `app:${writer}:${number}`;
      try {
        await client.put(key, key);
        acknowledged.push(key);
      } catch (error) {
        if (!error.retryable && !error.ambiguous) throw error;
      }
      await delay(WRITE_PAUSE_MS);
    }
  });
  const stop = async () => {
    isStopped = true;
    await Promise.all(writers);
    return acknowledged;
  };
  onTestFinished(stop);
  return stop;
}

itOnHosts(
  "a fleet founds itself, grows to nine, is replaced twice and shrinks to three, and keeps its data and users",
  async () => {
    const group = new ScalingGroup(new Hosts(27), await testFolder());
    await group.grow(3);
    await group.createUsers();
    const { clusterId } = await group.untilSettled();
    const stopLoad = startLoad(await group.connect());

    await group.grow(6);
    await group.untilSettled();
    // First three at a time and gracefully, then with every third machine failing instead.
    for (const manners of [["terminate"], ["terminate", "kill"]])
      for (let batch = 0; batch < 3; batch++) {
        const oldest = group.running.slice(0, 3);
        await group.grow(3);
        await group.remove(oldest.slice(manners.length - 1), "terminate");
        await group.untilSettled();
        await group.remove(oldest.slice(0, manners.length - 1), "kill");
        await group.untilSettled();
      }
    await group.remove(group.running.slice(0, 6), "terminate");
    const status = await group.untilSettled();
    expect(status.clusterId).toBe(clusterId);
    expect(status.differences).toBeUndefined();
    expect(group.running).toEqual(group.cluster.nodes.slice(-3));

    const acknowledged = await stopLoad();
    const client = await group.connect([group.running.at(-1).ready.cluster]);
    for (let at = 0; at < acknowledged.length; at += 500) {
      const keys = acknowledged.slice(at, at + 500);
      expect(await Promise.all(keys.map((key) => client.consistentGet(key)))).toEqual(keys);
    }
    process.stdout.write(`${acknowledged.length} acknowledged writes were read back\n`);
    expect(acknowledged.length).toBeGreaterThan(100);
    await expect(client.put("other", "x")).rejects.toMatchObject({ code: "CREMA_NOT_ALLOWED" });
    expect(await group.crema(ADMIN, "config", "get", "maxmemory")).toMatch(
      /^maxmemory +268435456 +cluster\n$/,
    );
  },
  1_200_000,
);

itOnHosts(
  "with --auto-recover, two of five machines die together and every shard serves again without a command",
  async () => {
    const group = new ScalingGroup(new Hosts(7), await testFolder(), { "auto-recover": "5s" });
    await group.grow(3);
    await group.createUsers();
    await group.grow(2);
    await waitUntil(
      "the system group has five voters",
      60_000,
      async () => (await group.untilSettled()).system.voters.length === 5 || null,
    );
    const client = await group.connect();
    const keys = Array.from({ length: 200 }, (_, at) => `app:${at}`);
    await Promise.all(keys.map((key) => client.put(key, "before")));
    const near = client.namespace("app:near", { near: {} });
    const nearKeys = keys.slice(0, 64);
    for (const key of nearKeys) await near.put(key, "before").then(() => near.get(key));
    const drawTokens = () =>
      Promise.all(
        nearKeys.map((name) => client.lock(name).then((lock) => lock.release().then(() => lock.token))),
      );
    const tokens = await drawTokens();

    const [{ voters }] = (await group.untilSettled()).shards;
    await group.remove(
      group.running.filter(({ ready }) => voters.slice(0, 2).includes(ready.nodeId)),
      "kill",
    );
    await group.grow(2);
    await group.untilSettled();

    expect(group.running.flatMap(({ lines }) => lines).join("\n")).toMatch(
      /shard 0 was recovered from one replica/,
    );
    expect(new Set(await Promise.all(keys.map((key) => client.consistentGet(key))))).toEqual(
      new Set(["before"]),
    );
    for (const [at, token] of (await drawTokens()).entries()) expect(token).toBeGreaterThan(tokens[at]);
    const writer = (await group.connect()).namespace("app:near");
    for (const key of nearKeys) await writer.put(key, "after");
    await waitUntil("the near cache follows", 10_000, async () => {
      expect(new Set(await Promise.all(nearKeys.map((key) => near.get(key))))).toEqual(new Set(["after"]));
      return true;
    });
    await group.crema(ADMIN, "status", "--check");
  },
  600_000,
);
