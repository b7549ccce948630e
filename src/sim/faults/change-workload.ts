/**
 * Consumers of the change stream keep copies of all shards, while programs transfer between accounts and push to lists. A copy outlives
 * its consumer: the next one, in any member or client, continues from its position. A consistent copy has a total of zero, includes
 * what was acknowledged before its cut, and equals every replica that stands at the same entry.
 */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { LuaScripts } from "../../execution/scripts/lua-scripts.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { shardId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { HashModulo } from "../../foundation/sharding/shard-map.ts";
import { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { ChangeStream } from "../../streams/changes/stream/change-stream.ts";
import { Mirror } from "../../streams/changes/stream/mirror.ts";
import { formatPosition, INHERITED, parsePosition } from "../../streams/changes/stream/position.ts";
import type { StreamBatch, StreamEvent } from "../../streams/changes/stream/stream-batch.ts";
import type { StreamOptions } from "../../streams/changes/stream/stream-options.ts";
import type { FleetLife } from "../machine.ts";
import type { Program } from "../program.ts";
import { differenceOf } from "../shard-contents.ts";
import { type CheckedWorkload, outcomeOf } from "./checked-workload.ts";
import { drawDurationMs } from "./fault.ts";
import type { ProgramStep } from "./program-faults.ts";

const ACCOUNTS = Array.from({ length: 8 }, (_, number) => `changes:account${number}`);
const COUNTER = "changes:counter";
const CALL = Object.freeze({ timeoutMs: 3_000 });
const FINAL_MS = 20_000;

/** A cut, and what it must include. */
interface RequestedCut {
  readonly cut: number;
  readonly count: number;
  /** The last entry of each replica when the cut was requested. */
  readonly applied: readonly { clusterId: string | null; shard: number; index: number }[];
}

class Copy {
  mirror: Mirror;
  /** Only this consumer may change the mirror. */
  stream: ChangeStream | null = null;
  /** The version of the last change of each account, since the last snapshot. */
  readonly versions = new Map<string, number>();

  readonly #hashModulo: HashModulo;

  constructor(hashModulo: HashModulo) {
    this.#hashModulo = hashModulo;
    this.mirror = newMirror(hashModulo);
  }

  discard(): void {
    this.mirror = newMirror(this.#hashModulo);
    this.stream = null;
  }
}

function newMirror(hashModulo: HashModulo): Mirror {
  return new Mirror(() => new CacheMachine({}, null, new LuaScripts(hashModulo), SHARD_COMMANDS));
}

export class ChangeWorkload implements CheckedWorkload {
  readonly options = Object.freeze({
    kind: "changes",
    does: "follow the change stream",
    tasksMax: 6,
    stepsMax: 40,
    thinkMs: 20,
  });
  readonly promise = "a consumer of the change stream equals its source, and sees no half of a transaction";
  readonly #lives: () => readonly FleetLife[];
  readonly #copies: readonly Copy[];
  #acknowledged = 0;
  #violation: string | null = null;
  #wasEvicted = false;

  constructor(lives: () => readonly FleetLife[], hashModulo: HashModulo) {
    this.#copies = Array.from({ length: 3 }, () => new Copy(hashModulo));
    this.#lives = lives;
  }

  evicted(key: string): void {
    if (key === COUNTER || ACCOUNTS.includes(key)) this.#wasEvicted = true;
  }

  draw(random: Random): ProgramStep {
    const dice = random.nextBelow(20);
    if (dice < 10) {
      const keys = random.shuffle([...ACCOUNTS]).slice(0, random.nextBetween(2, 4));
      const steps = keys.map(
        (key, at) => ({ type: "increment", key, by: at === 0 ? 1 - keys.length : 1 }) as const,
      );
      // Back to back, so that some transaction is nearly always half applied.
      const times = random.nextBetween(1, 12);
      return async ({ cache }) => {
        for (let left = times; left > 0; left--)
          if ((await outcomeOf(cache.transaction(steps, CALL))) instanceof CremaError) return;
      };
    }
    if (dice < 12) return (program) => this.#count(program);
    if (dice < 14)
      return async ({ cache }) => void (await outcomeOf(cache.list("changes:list").push(`${dice}`)));
    if (dice < 17) {
      // Large enough to push consumers out of a small backlog.
      const value = "x".repeat(random.nextBelow(2) === 0 ? 10 : random.nextBetween(1, 12_000));
      const key = `changes:filler${random.nextBelow(3)}`;
      return async ({ cache }) => void (await outcomeOf(cache.put(key, value, { ...CALL, ttlMs: 2_000 })));
    }
    const copy = this.#copies[random.nextBelow(this.#copies.length)] as Copy;
    const forMs = drawDurationMs(random, 400, 5_000);
    const options = {
      recordsMax: random.nextBelow(2) === 0 ? 1 : 100,
      heartbeatMs: random.nextBetween(20, 1_000),
    };
    const batches = random.nextBetween(1, 60);
    const startsAnew = random.nextBelow(3) === 0;
    return async (program) => {
      if (startsAnew) copy.discard();
      let left = batches;
      await this.#follow(copy, program, options, forMs, () => --left === 0);
    };
  }

  async check(program: Program): Promise<string | null> {
    for (const copy of this.#copies) {
      const unchecked = new Set(program.source.router.shardMap.ids);
      const isDone = (batch: StreamBatch): boolean => {
        for (const shard of batch.position.isConsistent ? this.#compare(copy) : [])
          unchecked.delete(shardId(shard));
        return unchecked.size === 0 || this.#violation !== null;
      };
      if (!(await this.#follow(copy, program, { heartbeatMs: 50 }, FINAL_MS / this.#copies.length, isDone)))
        this.#violation ??= `a consumer does not catch up with shards ${[...unchecked].join(", ")}`;
    }
    return this.#violation;
  }

  async #count({ cache }: Program): Promise<void> {
    const count = await outcomeOf(cache.increment(COUNTER, 1, CALL));
    if (typeof count === "number") this.#acknowledged = Math.max(this.#acknowledged, count);
  }

  /** Continues `copy` until `isDone`, and returns whether that was within `forMs`. */
  async #follow(
    copy: Copy,
    { source, process }: Program,
    options: Partial<StreamOptions>,
    forMs: number,
    isDone: (batch: StreamBatch) => boolean,
  ): Promise<boolean> {
    const { position } = copy.mirror;
    const from = position === null ? "snapshot" : parsePosition(formatPosition(position));
    let stream: ChangeStream | undefined;
    const timer = process.setTimer(forMs, () => stream?.close());
    try {
      stream = source.changes.open({ ...options, from });
      copy.stream = stream;
      let promised = this.#requestCut(stream);
      for await (const batch of stream) {
        if (copy.stream !== stream) break;
        if (!this.#apply(copy, batch)) break;
        if (batch.position.isConsistent && batch.cut >= promised.cut) {
          this.#checkCut(copy, promised);
          this.#compare(copy);
          if (promised.count !== this.#acknowledged) promised = this.#requestCut(stream);
        }
        if (isDone(batch)) return true;
      }
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      if (!["CREMA_CLOSED", "CREMA_NOT_READY", "CREMA_CLUSTER_MISMATCH"].includes(error.code))
        this.#violation ??= `a consumer failed: ${error.message}`;
    } finally {
      timer.cancel();
    }
    return false;
  }

  /** Returns false if a record does not fit the copy. */
  #apply(copy: Copy, { events, position }: StreamBatch): boolean {
    const { mirror } = copy;
    const isWhole =
      mirror.position?.isConsistent === true &&
      position.isConsistent &&
      events.every(({ type }) => type === "commit");
    // The position is set first, because it names the shards that a split in this batch adds.
    mirror.position = position;
    try {
      for (const event of events) {
        this.#checkOnce(copy, event);
        mirror.applyEvent(event);
        if (isWhole) this.#checkTotal(copy);
      }
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      this.#violation ??= error.message;
      copy.discard();
      return false;
    }
    if (position.isConsistent) this.#checkTotal(copy);
    return true;
  }

  #checkOnce({ versions }: Copy, event: StreamEvent): void {
    if (event.type === "snapshot-begin") versions.clear();
    for (const record of event.type === "commit" ? event.records : []) {
      if (record.type !== "set" || !ACCOUNTS.includes(record.key)) continue;
      if (record.version <= (versions.get(record.key) ?? 0))
        this.#violation ??= `version ${record.version} of ${record.key} came twice or out of order`;
      versions.set(record.key, record.version);
    }
  }

  #checkTotal(copy: Copy): void {
    const total = this.#sumOf(copy, ACCOUNTS);
    if (total !== 0 && !this.#wasEvicted)
      this.#violation ??= `the accounts of a consistent copy have a total of ${total}`;
  }

  #requestCut(stream: ChangeStream): RequestedCut {
    const applied = this.#lives().flatMap(({ node: { clusterId, control, shards } }) =>
      (control.map?.shards ?? []).map((_, shard) => ({
        clusterId,
        shard,
        index: shards.machine(shardId(shard))?.cache.sequence ?? 0,
      })),
    );
    return { cut: stream.requestCut(), count: this.#acknowledged, applied };
  }

  #checkCut(copy: Copy, { count: acknowledged, applied }: RequestedCut): void {
    const { position } = copy.mirror;
    for (const { clusterId, shard, index } of applied) {
      const mark = position?.cluster === clusterId ? position.shards[shard] : null;
      if (mark != null && mark !== INHERITED && mark.sequence < index)
        this.#violation ??= `a cut ends at entry ${mark.sequence} of shard ${shard}, but ${index} was applied before it`;
    }
    const count = this.#sumOf(copy, [COUNTER]);
    if (count < acknowledged && !this.#wasEvicted)
      this.#violation ??= `a cut has counted to ${count}, but ${acknowledged} was acknowledged before it`;
  }

  #sumOf({ mirror }: Copy, keys: readonly string[]): number {
    let sum = 0;
    for (const shard of mirror.position?.shards.keys() ?? [])
      for (const value of mirror
        .shard(shardId(shard))
        .query({ type: "get-many", keys }, null) as readonly unknown[])
        sum += Number(value);
    return sum;
  }

  /** Compares the shards for which some replica stands at the copy's watermark, and returns those. */
  #compare({ mirror }: Copy): readonly number[] {
    const { cluster, shards = [] } = mirror.position ?? {};
    return [...shards.entries()].flatMap(([number, mark]) => {
      if (mark === INHERITED) return [];
      const shard = shardId(number);
      const source = this.#lives()
        .map(({ node }) => (node.clusterId === cluster ? node.shards.machine(shard)?.cache : undefined))
        .find((cache) => mark?.ahead === null && cache?.sequence === mark.sequence);
      if (source === undefined) return [];
      const difference = differenceOf(source, mirror.shard(shard));
      if (difference !== null)
        this.#violation ??= `at entry ${source.appliedIndex} of shard ${shard}, ${difference}`;
      return [number];
    });
  }
}
