/**
 * Two read replicas, one with a disk, follow the fleet while programs transfer between accounts. The replicas are killed, paused and cut
 * off. Whenever one answers, the accounts have a total of zero; after a wait for a position or a cut it has what was acknowledged
 * before; once stored, its copy survives every restart; and in the end it equals the fleet.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { ReadReplica } from "../../library/read-replica/read-replica.ts";
import { INHERITED } from "../../streams/changes/stream/position.ts";
import type { Fleet } from "../fleet.ts";
import type { Program } from "../program.ts";
import { differenceOf } from "../shard-contents.ts";
import { VirtualFiles } from "../virtual-files.ts";
import type { VirtualProcess } from "../virtual-process.ts";
import { type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import { drawDurationMs } from "./fault.ts";
import type { ProgramStep } from "./program-faults.ts";

const ACCOUNTS = Array.from({ length: 8 }, (_, number) => `replicas:account${number}`);
const COUNTER = "replicas:counter";
const CALL = Object.freeze({ timeoutMs: 3_000 });
const READ_EVERY_MS = 15;
const FINAL_ATTEMPTS = 8;

/** One run of a replica's process. */
interface Life {
  readonly replica: ReadReplica;
  readonly process: VirtualProcess;
  readonly address: { readonly host: string; readonly port: number };
}

interface Slot {
  readonly disk: VirtualFiles | null;
  life: Life | null;
  wasStored: boolean;
}

export class ReplicaWorkload implements CheckedWorkload {
  readonly options = Object.freeze({
    kind: "read-replicas",
    does: "write for read replicas",
    tasksMax: 6,
    stepsMax: 40,
    thinkMs: 20,
  });
  readonly promise = "a read replica equals its source, and shows no half of a transaction";
  readonly #fleet: () => Fleet;
  #slots: readonly Slot[] = [];
  #violation: string | null = null;
  #wasEvicted = false;

  constructor(fleet: () => Fleet) {
    this.#fleet = fleet;
  }

  evicted(key: string): void {
    if (key === COUNTER || ACCOUNTS.includes(key)) this.#wasEvicted = true;
  }

  draw(random: Random): ProgramStep {
    if (this.#slots.length === 0)
      this.#slots = [new VirtualFiles(random.fork()), null].map((disk) => ({
        disk,
        life: null,
        wasStored: false,
      }));
    const slot = this.#slots[random.nextBelow(3) === 0 ? 1 : 0] as Slot;
    const dice = random.nextBelow(40);
    if (dice < 22) {
      const keys = random.shuffle([...ACCOUNTS]).slice(0, random.nextBetween(2, 4));
      const steps = keys.map(
        (key, at) => ({ type: "increment", key, by: at === 0 ? 1 - keys.length : 1 }) as const,
      );
      return async ({ cache }) => {
        if (slot.life === null) this.#start(slot);
        await outcomeOf(cache.transaction(steps, CALL));
      };
    }
    if (dice < 26)
      return async ({ cache }) => void (await outcomeOf(cache.list("replicas:list").push(`${dice}`)));
    if (dice < 33) {
      // Large enough to push a replica out of one shard's backlog.
      const value = "x".repeat(random.nextBetween(1, 12_000));
      return async ({ cache }) =>
        void (await outcomeOf(cache.put("replicas:filler", value, { ...CALL, ttlMs: 2_000 })));
    }
    if (dice < 37) return (program) => this.#readOwnWrite(program, slot, dice < 35);
    const own = random.fork();
    return async () => this.#disturb(slot, own);
  }

  async check(program: Program): Promise<string | null> {
    const results = await Promise.all(this.#slots.map((slot) => this.#compare(slot, program)));
    for (const slot of this.#slots) this.#kill(slot);
    return this.#violation ?? results.find((result) => result !== null) ?? null;
  }

  #start(slot: Slot): Life {
    const fleet = this.#fleet();
    const process = fleet.clock.process({});
    const address = { host: `10.201.${process.number >> 8}.${process.number & 255}`, port: 7_946 };
    const streams = fleet.network.streams(address, process);
    fleet.resolveNamesFor(streams, process);
    const checkpointLogBytes = process.number % 3 === 0 ? 32 * 1024 : 16 * 1024 * 1024;
    const list = async () => fleet.lives.filter((life) => !fleet.isStray(life)).map((life) => life.address);
    const replica = new ReadReplica(
      {
        clock: process,
        random: fleet.random.fork(),
        streams,
        keyHash: fleet.keyHash,
        seedProviders: [{ name: "fleet", list }],
        files: slot.disk?.of(process) ?? null,
        memory: null,
        log: (_level, message) => fleet.trace.say(fleet.nowMs, `r${process.number}`, message),
      },
      { nodes: [], prefixes: [], maxLagMs: 0, maxMemoryBytes: 0, checkpointLogBytes },
    );
    const read = (): void => {
      const total = sumOf(replica, ACCOUNTS) ?? 0;
      if (total !== 0 && !this.#wasEvicted)
        this.#violation ??= `the accounts on a replica have a total of ${total}`;
      const { stored, problems } = replica.status();
      slot.wasStored ||= stored;
      this.#violation ??= problems.find((problem) => problem.startsWith("cannot apply")) ?? null;
      process.setTimer(READ_EVERY_MS, read);
    };
    void outcomeOf(replica.start()).then((outcome) => {
      if (outcome instanceof CremaError) this.#violation ??= `a replica does not start: ${outcome.message}`;
      else if (slot.wasStored && replica.copy.served === null)
        this.#violation ??= "a replica has lost its stored copy";
      read();
    });
    slot.life = { replica, process, address };
    return slot.life;
  }

  #kill(slot: Slot): void {
    if (slot.life === null) return;
    this.#fleet().network.crash(slot.life.address, "killed");
    slot.life.process.halt();
    slot.life = null;
  }

  #disturb(slot: Slot, random: Random): void {
    const { clock, network, lives } = this.#fleet();
    const { life, disk } = slot;
    const forMs = drawDurationMs(random, 400, 6_000);
    const dice = random.nextBelow(8);
    if (life === null || dice < 2) {
      this.#kill(slot);
      this.#start(slot);
    } else if (dice < 5) {
      life.process.pause();
      clock.setTimer(forMs, () => life.process.resume());
    } else if (dice < 7) {
      for (const { address } of lives.filter(() => random.nextBelow(2) === 0)) {
        network.partition(life.address, address);
        clock.setTimer(forMs, () => network.heal(life.address, address));
      }
    } else if (disk !== null) {
      disk.isFull = true;
      clock.setTimer(forMs / 4, () => {
        disk.isFull = false;
      });
    }
  }

  async #readOwnWrite({ cache, source }: Program, slot: Slot, byPosition: boolean): Promise<void> {
    const count = await outcomeOf(cache.increment(COUNTER, 1, CALL));
    const position = byPosition ? await outcomeOf(cache.position(CALL)) : null;
    if (typeof count !== "number" || position instanceof CremaError) return;
    const { replica } = slot.life ?? this.#start(slot);
    const cluster = "map" in source ? source.map?.clusterId : source.clusterId;
    // Not awaited: the replica may be killed meanwhile.
    void outcomeOf(position === null ? replica.catchUp(CALL) : replica.waitFor(position, CALL)).then(
      (outcome) => {
        if (outcome instanceof CremaError || replica.copy.source?.clusterId !== cluster || this.#wasEvicted)
          return;
        const seen = sumOf(replica, [COUNTER]) ?? 0;
        if (seen < count)
          this.#violation ??= `after a wait, a replica has counted to ${seen} instead of ${count}`;
      },
    );
  }

  /** Compares each shard when some member stands at the replica's watermark. */
  async #compare(slot: Slot, { source }: Program): Promise<string | null> {
    const fleet = this.#fleet();
    const lives = fleet.lives.filter((life) => !fleet.isStray(life));
    const { replica } = slot.life ?? this.#start(slot);
    const { copy } = replica;
    const unchecked = new Set(source.router.shardMap.ids);
    for (let attempt = 0; attempt < FINAL_ATTEMPTS && unchecked.size > 0; attempt++) {
      await outcomeOf(replica.catchUp(CALL));
      // The replica has copied a node that had founded a second cluster.
      if (copy.wasComplete && lives.every(({ node }) => node.clusterId !== copy.source?.clusterId))
        return null;
      for (const shard of unchecked) {
        const mark = copy.served?.shards[shard];
        if (mark === INHERITED) continue;
        const original = lives
          .map(({ node }) => node.shards.machine(shard)?.cache)
          .find((cache) => mark?.ahead === null && cache?.sequence === mark.sequence);
        if (original === undefined) continue;
        const difference = differenceOf(original, copy.shard(shard));
        if (difference !== null) return `at entry ${original.appliedIndex} of shard ${shard}, ${difference}`;
        unchecked.delete(shard);
      }
    }
    const { state, problems } = replica.status();
    return unchecked.size === 0 ? null : `a replica does not catch up: ${[state, ...problems].join("; ")}`;
  }
}

/** Sums the values of `keys` as a client reads them. Returns null if the replica refuses. */
function sumOf({ requests }: ReadReplica, keys: readonly string[]): number | null {
  try {
    return keys.reduce(
      (sum, key) => sum + Number(requests.readNow(requests.shardOf(key), { type: "get", key }, "local")),
      0,
    );
  } catch (error) {
    if (error instanceof CremaError) return null;
    throw error;
  }
}
