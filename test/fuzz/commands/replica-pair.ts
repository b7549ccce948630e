/**
 * One shard on two replicas with different histories. One computes long commands in advance and answers the reads. The other applies entries at
 * once, and is replaced by a snapshot of the first now and then. Throws as soon as they differ, or an entry takes more than its meter says.
 */

import { deepStrictEqual, equal, ok } from "node:assert/strict";
import { BatchBuilder } from "../../../src/consensus/host/batch-builder.ts";
import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../../src/execution/scripts/lua-scripts.ts";
import { bootNonce, logIndex, nodeId, shardId } from "../../../src/foundation/base/ids.ts";
import { SCRIPT_MEMORY_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { ShardMachine } from "../../../src/requests/replica/shard-machine.ts";
import { ExpiredFirst } from "../../../src/storage/shard/cache-machine.ts";
import { type EntryRules, UNVERSIONED_RULES } from "../../../src/storage/shard/current-entry.ts";
import type { LogOp } from "../../../src/storage/shard/log-op.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { encodeClockMarks } from "../../../src/storage/shard-codec/clock-marks-codec.ts";
import { encodeRules, encodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";
import type { ShardUnderTest } from "../../servers/redis/fake-door.ts";
import { snapshotDigestOf } from "../../support/snapshot-digest.ts";

/** Processor time that an entry may take: for each weighted step, for each of its bytes, and for compilation and garbage collection. */
const STEP_NS = 40;
const BYTE_NS = 600;
const NOISE_MS = 600;
/** `npm test` asserts nothing about time. */
const CHECKS_TIME = process.env.VITEST === undefined;

/** Print each command, and compare the replicas after each. */
export const IS_TRACED = process.env.CREMA_FUZZ_TRACE !== undefined;

const newMachine = (): ShardMachine =>
  new ShardMachine({ scripts: new LuaScripts(() => shardId(0)), commands: SHARD_COMMANDS });

export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

export class ReplicaPair implements ShardUnderTest {
  readonly #first = newMachine();
  #second = newMachine();
  readonly #rules: EntryRules;
  readonly #session: number;
  #index = 0;
  #sequence = 0;
  /** The first exception. The server answers it as an error, so it has to be kept. */
  failure: unknown = null;

  constructor(rules: EntryRules) {
    this.#rules = rules;
    const open = {
      type: "open-session",
      node: nodeId("00000000000000aa"),
      boot: bootNonce("00000000000000bb"),
    } as const;
    this.#session = this.#apply(open, 0, 0) as number;
  }

  get machine() {
    return this.#first.cache;
  }

  /** What both replicas claim to take of the heap. */
  get heapBytes(): number {
    return this.#first.cache.heapBytes + this.#second.cache.heapBytes;
  }

  write(command: LogOp, nowMs: number): Reply {
    return this.#watch(() => this.#apply(command, nowMs, this.#session));
  }

  read(query: Query, nowMs: number): Reply {
    return this.#watch(() => {
      const long = this.machine.longAnswer(query, nowMs);
      let reply = long === null ? this.machine.query(query, nowMs) : undefined;
      while (reply === undefined) reply = long?.next();
      if (!(reply instanceof ExpiredFirst)) return reply;
      this.#apply({ type: "remove-expired", items: reply.items }, nowMs, 0);
      return this.read(query, nowMs);
    });
  }

  /** Compares the replicas, and replaces the second by a snapshot of the first. The snapshot counts all bytes anew. */
  compareAndRestore(): void {
    const digest = this.#compare();
    this.#second = newMachine();
    const source = this.#first.beginSnapshot();
    const sink = this.#second.beginRestore();
    for (let slice = source.next(65_536); slice !== null; slice = source.next(65_536)) sink.write(slice);
    source.close();
    sink.finish();
    sink.install();
    equal(this.#second.cache.digest(), digest, "a snapshot differs from its source");
    equal(
      this.#second.cache.accountedBytes,
      this.machine.accountedBytes,
      "accounted bytes differ after a snapshot",
    );
  }

  #compare(): string {
    const digest = this.machine.digest();
    equal(this.#second.cache.digest(), digest, "the replicas differ");
    equal(
      snapshotDigestOf(this.#second.cache),
      snapshotDigestOf(this.machine),
      "a check would raise a false alarm",
    );
    return digest;
  }

  #watch(work: () => Reply): Reply {
    try {
      return work();
    } catch (error) {
      this.failure ??= error;
      throw error;
    }
  }

  #apply(command: LogOp, nowMs: number, session: number): Reply {
    const data = this.#entry(command, nowMs, session);
    const index = logIndex(++this.#index);
    const bytesBefore = this.machine.accountedBytes;
    this.#first.prepare(index, data, () => false);
    const [reply] = this.#first.apply(index, data);
    const startMs = processorMs();
    const [other] = this.#second.apply(index, data);
    const tookMs = processorMs() - startMs;
    deepStrictEqual(other, reply, "the replicas answer differently");
    const steps = this.machine.lastEntrySteps;
    equal(this.#second.cache.lastEntrySteps, steps, "the replicas are charged differently");
    equal(this.#second.cache.accountedBytes, this.machine.accountedBytes, "accounted bytes differ");
    if (IS_TRACED) this.#compare();
    if (this.#rules === UNVERSIONED_RULES) return reply as Reply;
    const allowedMs = NOISE_MS + (steps * STEP_NS + data.length * BYTE_NS) / 1e6;
    ok(
      !CHECKS_TIME || tookMs <= allowedMs,
      `an entry of ${data.length} bytes and ${steps} steps took ${Math.round(tookMs)} ms`,
    );
    // A script may add a fixed minimum, and any command what it carries with the overhead of small members.
    const unchecked = Math.min(2 ** 21 + 40 * data.length, SCRIPT_MEMORY_BYTES_MAX);
    const { accountedBytes } = this.machine;
    ok(
      accountedBytes <= Math.max(bytesBefore, this.#rules.bytesMax) + 2 * unchecked,
      `an entry grew the shard to ${accountedBytes} bytes`,
    );
    return reply as Reply;
  }

  #entry(command: LogOp, nowMs: number, session: number): Uint8Array {
    const sequence = session === 0 ? 0 : ++this.#sequence;
    const writer = new ByteWriter();
    encodeSessionOp(writer, { session, sequence, lowWater: sequence, command });
    const batch = new BatchBuilder();
    batch.append(writer.view());
    if (this.#rules === UNVERSIONED_RULES) return batch.finish(nowMs);
    writer.reset();
    encodeRules(writer, this.#rules);
    // The leader's wall clock wavers.
    encodeClockMarks(writer, { atMs: nowMs, epochMs: this.#index % 3, nodes: [] });
    return batch.finish(nowMs, writer.view());
  }
}
