/**
 * The clusters that run now, and their data. Whatever stood on it is gone when it is closed.
 */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Cluster, ClusterKind } from "./clusters/cluster.ts";
import { type CremaOptions, leaseFlags, startCrema } from "./clusters/crema.ts";
import { startEmbedded, startLocal } from "./clusters/embedded.ts";
import { startEtcd } from "./clusters/etcd.ts";
import { withSubscriber } from "./clusters/followed.ts";
import { startRedis } from "./clusters/redis.ts";
import { DEFAULT_DATA } from "./job.ts";
import { type Programs, pathOf } from "./programs.ts";
import type { Side } from "./rows.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";
import { WorkerProcess } from "./worker-process.ts";

/** Larger values are stored one by one on each connection. */
const PREFILL_PIPELINED_BYTES_MAX = 1024;
const NODES = 3;
/** Only the last of the application workloads exceeds it. */
const CACHE_MEMORY = "96mb";
/** The row with large values fills about two thirds of it. */
const STORE_MEMORY = "256mib";

/** A cluster on the stage, with the process that makes its load and the keys stored. */
export interface Performer {
  readonly cluster: Cluster;
  readonly worker: WorkerProcess;
  readonly close: () => Promise<void>;
}

export class Stage {
  readonly #programs: Programs;
  readonly #profileDirectory: string | null;
  readonly #checkout: string;
  readonly #running = new Map<ClusterKind, Performer>();
  readonly #shape: Pick<CremaOptions, "nodes" | "shards" | "flags" | "checkout">;
  readonly #readLeases: boolean;

  /** `checkout` is the folder of the build whose nodes and clients run. */
  constructor(
    programs: Programs,
    profileDirectory: string | null,
    shards: number | "auto",
    checkout = ".",
    readLeases = false,
  ) {
    this.#shape = { nodes: NODES, shards, flags: leaseFlags(readLeases), checkout };
    this.#readLeases = readLeases;
    this.#checkout = checkout;
    this.#programs = programs;
    this.#profileDirectory = profileDirectory;
  }

  /** All processes on the stage. */
  get pids(): readonly number[] {
    return [...this.#running.values()].flatMap(({ cluster, worker }) => [...cluster.pids, worker.pid]);
  }

  /** Throws when a server on the stage has ended. */
  expectRunning(): void {
    for (const { cluster } of this.#running.values()) cluster.expectRunning();
  }

  /** Ends all clusters but those of `sides`, and starts what is missing of them. Their keys are stored. */
  async set(sides: readonly Side[]): Promise<readonly Performer[]> {
    const wanted = sides.map(({ cluster }) => cluster);
    for (const [kind, performer] of [...this.#running]) {
      if (wanted.includes(kind)) continue;
      this.#running.delete(kind);
      await performer.close();
    }
    const performers: Performer[] = [];
    for (const side of sides) {
      const performer = this.#running.get(side.cluster) ?? (await this.#enter(side));
      this.#running.set(side.cluster, performer);
      performers.push(performer);
    }
    return performers;
  }

  async close(): Promise<void> {
    await this.set([]);
  }

  async #enter({ cluster: kind, work }: Side): Promise<Performer> {
    const directory = new TemporaryDirectory();
    const cluster = await this.#start(kind, directory.path);
    const close = async () => {
      await cluster.close();
      directory.remove();
    };
    try {
      const worker =
        cluster.inside ??
        (await WorkerProcess.start(`the load of ${kind}`, "./load/load-main.ts", [], this.#checkout));
      const closeBoth = async () => {
        worker.close();
        await close();
      };
      const performer = { cluster, worker, close: closeBoth };
      // From here on it is closed with the stage.
      this.#running.set(kind, performer);
      await worker.prefill(prefillWork(work), cluster.ports);
      return performer;
    } catch (error) {
      if (!this.#running.has(kind)) await close();
      throw error;
    }
  }

  #start(kind: ClusterKind, directory: string): Promise<Cluster> {
    const { etcd, redis } = this.#programs;
    const profileDirectory = this.#profileDirectory;
    switch (kind) {
      case "crema":
        return startCrema({ ...this.#shape, dataDirectory: null, profileDirectory });
      case "crema-durable":
        return startCrema({ ...this.#shape, dataDirectory: directory, profileDirectory });
      case "crema-store":
        return startCrema({
          ...this.#shape,
          dataDirectory: directory,
          profileDirectory,
          flags: { ...this.#shape.flags, preset: "store", "max-memory": STORE_MEMORY },
        });
      case "crema-secret":
        return startCrema({
          ...this.#shape,
          dataDirectory: null,
          profileDirectory,
          flags: { ...this.#shape.flags, ...secretFlags(directory) },
        });
      case "crema-cache":
        return startCrema({
          ...this.#shape,
          dataDirectory: null,
          profileDirectory,
          flags: { ...this.#shape.flags, "max-memory": CACHE_MEMORY, eviction: "lru" },
        });
      case "crema-followed":
        return startCrema({ ...this.#shape, dataDirectory: null, profileDirectory }).then((cluster) =>
          withSubscriber(cluster, this.#checkout),
        );
      case "etcd":
        return startEtcd(pathOf(etcd), directory);
      case "redis":
        return startRedis(pathOf(redis), directory, { durable: false, replicas: 2 });
      case "redis-cache":
        return startRedis(pathOf(redis), directory, { durable: false, replicas: 2, maxMemory: CACHE_MEMORY });
      case "redis-durable":
        return startRedis(pathOf(redis), directory, { durable: true, replicas: 2 });
      case "embedded-one":
        return startEmbedded(this.#checkout, 1, this.#shape.shards, this.#readLeases);
      case "embedded-three":
        return startEmbedded(this.#checkout, 3, this.#shape.shards, this.#readLeases);
      case "embedded-follower":
        return startEmbedded(this.#checkout, 3, this.#shape.shards, this.#readLeases, "follower");
      case "embedded-near":
        return startEmbedded(this.#checkout, 1, this.#shape.shards, this.#readLeases, "near");
      case "map":
      case "lru-cache":
      case "local-store":
        return startLocal(this.#checkout, kind);
    }
  }
}

/** Of nodes that encrypt, and ask clients for no password, as the load gives none. */
function secretFlags(directory: string): Readonly<Record<string, string>> {
  const [secret, users] = [join(directory, "cluster.key"), join(directory, "users.acl")];
  writeFileSync(secret, randomBytes(32).toString("base64url"), { mode: 0o600 });
  writeFileSync(users, "user default on nopass ~* &* +@all\n", { mode: 0o600 });
  return { "secret-file": secret, "acl-file": users };
}

/** What stores every key, in the protocol of `work`. */
export function prefillWork(work: Side["work"]): Side["work"] {
  if (work.type === "etcd" || work.type === "embedded") return work;
  const data = work.type === "resp" ? work.data : DEFAULT_DATA;
  const small = data.valueBytes <= PREFILL_PIPELINED_BYTES_MAX;
  const pipeline = [50, 32].find((commands) => small && data.keys % commands === 0) ?? 1;
  return {
    type: "resp",
    command: "SET",
    connections: 4,
    pipeline,
    waitForReplica: "no",
    readOnly: false,
    perSecond: null,
    data,
  };
}
