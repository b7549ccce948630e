/**
 * The fleet of the soak test, configured as the manual recommends. Each machine has a network namespace, and a file stands for the
 * platform's list of instances.
 */
import { mkdirSync, mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFailed, onTestFinished } from "vitest";
import { RespClient } from "../../support/resp-client.ts";
import { newKey, SecretFile } from "../../support/secret-file.ts";
import { LONG, tell } from "../chaos/figures.ts";
import { Hosts } from "../chaos/hosts.ts";
import { cremaWith } from "../durability/backup-process.ts";
import { DEFAULT_TIMING, TestCluster } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";

export const APP_LOGIN = ["app", "app-password"];
export const SENTINEL_PORT = 26379;
export const WORKERS = 2;
/** The limit for anything that copies the data. */
export const COPY_MS = 180_000;

const ADMIN = { CREMA_USER: "admin", CREMA_PASSWORD: "admin-password" };
const APP_RULES = "~account:* ~bull:* ~cache:* ~data:* ~ledger:* &* +@all -@dangerous +info".split(" ");
const ZONES = ["a", "b", "c"];
/** Memory limits, as multiples of the dataset. */
const LIMITS = [2, 3, 4];
/** For the keys of the traffic. */
const SPARE_MIB = 64;
/** Host 0 runs the read replica. Machines take the others in turn, so a long run reuses addresses as a cloud does. */
const HOSTS = 20;

export class Fleet {
  readonly hosts = new Hosts(HOSTS);
  /** The machines that should run, oldest first: `{ node, host, zone }`. */
  machines = [];
  replica = null;
  readonly #cluster = new TestCluster(DEFAULT_TIMING);
  readonly #secret = new SecretFile(newKey());
  readonly #backupKey = new SecretFile(newKey());
  readonly #stopping = new Set();
  readonly #folder;
  readonly #options;
  #lastHost = 0;

  constructor(folder, options) {
    this.#folder = folder;
    this.#options = options;
    mkdirSync(join(folder, "backups"));
    (LONG ? onTestFinished : onTestFailed)(() => this.#saveLogs());
  }

  get respAddresses() {
    return this.machines.filter(({ node }) => node.isReady).map(({ node }) => node.ready.resp);
  }

  /** Starts a machine in each of `zones` and waits until they are ready. `release` is the folder of an earlier release. */
  async start(zones = ZONES, release = undefined) {
    const started = zones.map((zone) => this.#launch(zone, release));
    this.#publish();
    await Promise.all(started.map(({ node }) => node.untilReady(COPY_MS)));
    return started;
  }

  async startReplica() {
    const users = join(this.#folder, "replica.acl");
    writeFileSync(users, `user default off\nuser app on >${APP_LOGIN[1]} ~* +@read\n`, { mode: 0o600 });
    const flags = {
      ...this.#commonFlags(0),
      shards: "",
      port: "",
      "acl-file": users,
      "replica-of": this.#seed,
    };
    this.replica = this.#cluster.launch(flags, [], this.hosts.via(0));
    await this.replica.untilReady(COPY_MS);
  }

  /** Sends SIGTERM to all of `machines` at once. */
  async stop(machines) {
    for (const exit of await this.#remove(machines, "terminate"))
      expect(exit).toEqual({ code: 0, signal: null });
  }

  async kill(machines) {
    await this.#remove(machines, "kill");
  }

  async createUsers() {
    const founder = { CREMA_SECRET_FILE: this.#secret.path };
    await this.crema(
      ["user", "set", "admin", "on", `>${ADMIN.CREMA_PASSWORD}`, "~*", "&*", "+@all"],
      founder,
    );
    await this.crema(["user", "set", "app", "on", `>${APP_LOGIN[1]}`, ...APP_RULES]);
    await this.crema(["user", "set", "default", "off"]);
  }

  async crema(argv, environment = ADMIN) {
    const { code, output, errors } = await cremaWith(environment, this.machines.at(-1).node, ...argv);
    expect(code, `${output}${errors}`).toBe(0);
  }

  /** Runs `work` on a new connection of the application's user. */
  async withClient(node, work) {
    const client = await RespClient.open(node.ready.resp);
    try {
      await client.ask("AUTH", ...APP_LOGIN);
      return await work(client);
    } finally {
      client.close();
    }
  }

  /** Waits until exactly the running machines are members, and every group has its planned voters. */
  async untilSettled() {
    const isLost = ({ node }) => node.exit !== null;
    const status = await waitUntil("the fleet has settled", COPY_MS, async () => {
      if (this.machines.some(isLost)) return true;
      const status = await this.machines.at(-1).node.status();
      const alive = status.members.filter(({ state }) => state === "alive");
      const hosts = this.machines.flatMap(({ host }) => Array(WORKERS).fill(this.hosts.address(host)));
      expect(alive.map(({ address }) => address.split(":")[0]).sort()).toEqual(hosts.sort());
      expect(status.split).toBeUndefined();
      for (const group of [status.system, ...status.shards]) {
        const { leader, voters, wanted, learners, joint, shard } = group;
        const isPlanned = (id) => wanted.includes(id) && alive.some(({ nodeId }) => nodeId === id);
        const isMoving = joint || (shard !== undefined && learners.length > 0);
        if (leader === null || isMoving || voters.length < 3 || !voters.every(isPlanned))
          throw new Error(JSON.stringify(group));
      }
      return status;
    });
    expect(
      this.machines.filter(isLost).map(({ node }) => node.label),
      "machines that exited",
    ).toEqual([]);
    return status;
  }

  get #seed() {
    return `file:${join(this.#folder, "instances")}`;
  }

  #commonFlags(host) {
    return {
      host: this.hosts.address(host),
      "resp-port": "6380",
      "http-port": "7980",
      "secret-file": this.#secret.path,
      "log-level": "info",
    };
  }

  #launch(zone, release) {
    const { dataMib, random, flags } = this.#options;
    do this.#lastHost = (this.#lastHost % (HOSTS - 1)) + 1;
    while (this.machines.some(({ host }) => host === this.#lastHost));
    const host = this.#lastHost;
    const all = {
      ...this.#commonFlags(host),
      port: "7946",
      seed: this.#seed,
      "bootstrap-expect": "3",
      zone,
      workers: `${WORKERS}`,
      "max-memory": `${dataMib * LIMITS[random.nextBelow(LIMITS.length)] + SPARE_MIB}mib`,
      eviction: "none",
      shards: "auto",
      "backup-to": join(this.#folder, "backups"),
      "restore-from": join(this.#folder, "backups"),
      "backup-key-file": this.#backupKey.path,
      "sentinel-port": release === undefined ? `${SENTINEL_PORT}` : "",
      ...flags,
    };
    const node = this.#cluster.launch(all, [], this.hosts.via(host), release);
    node.authorization = `Basic ${btoa(`${ADMIN.CREMA_USER}:${ADMIN.CREMA_PASSWORD}`)}`;
    this.machines.push({ node, host, zone });
    return this.machines.at(-1);
  }

  #remove(machines, manner) {
    this.machines = this.machines.filter((machine) => !machines.includes(machine));
    return Promise.all(
      machines.map(async (machine) => {
        this.#stopping.add(machine);
        const exit = await machine.node[manner]();
        this.#stopping.delete(machine);
        this.#publish();
        return exit;
      }),
    );
  }

  #publish() {
    const path = join(this.#folder, "instances");
    const lines = [...this.#stopping, ...this.machines].map(({ host }) => `${this.hosts.address(host)}\n`);
    writeFileSync(`${path}.next`, lines.join(""));
    renameSync(`${path}.next`, path);
  }

  #saveLogs() {
    const folder = mkdtempSync(join(tmpdir(), "crema-soak-logs-"));
    for (const { label, lines } of this.#cluster.nodes)
      writeFileSync(join(folder, `${label.replace(" ", "-")}.log`), `${lines.join("\n")}\n`);
    tell(`the logs of all nodes are in ${folder}`);
  }
}
