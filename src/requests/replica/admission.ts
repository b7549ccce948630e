/**
 * The admission of one shard's leader, which decides whether a write is proposed now, later or not at all. A write comes later while any
 * source lacks credit for it. Its lane then sends it again, so the leader holds no memory for waiting writes.
 * @see docs/decisions/0081-overload.md
 */
import type { CreditSource, DelayCause, WriteCost } from "../../consensus/host/catch-up/credit-source.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import {
  decodeSessionHeader,
  decodeSessionOp,
  typeOfEncoded,
} from "../../storage/shard-codec/log-op-codec.ts";
import type { AttemptSink } from "../contracts/attempt.ts";
import type { EstimatedWrite, GrowthGate } from "./capacity/growth-gate.ts";

/** A session that has not been delayed for this long is forgotten. */
const IDLE_MS = 1_000;
/** A session saves its share of a rate for at most this long. */
const SAVED_MS_MAX = 100;

export interface AdmissionDeps {
  readonly clock: Pick<Clock, "nowMs">;
  readonly gate: () => GrowthGate | null;
  readonly onDelay: (cause: DelayCause) => void;
}

/** A session that has met a source without credit. */
class SlowedSession {
  seenMs = 0;
  /** The unspent part of its share. A write may overdraw it. */
  balanceBytes = 0;
  /** The oldest write that has to come later. No other write of the session may overtake it. */
  delayed: { readonly sequence: number; readonly cause: DelayCause; readonly atMs: number } | null = null;
  /** Its writes up to this sequence have waited so long that they would soon fail. */
  overdueTo = 0;
}

export class Admission {
  readonly #deps: AdmissionDeps;
  readonly #shard: ShardId;
  readonly #group: Pick<RaftGroup<unknown>, "creditSources" | "heldBytes" | "mayNotGrow">;
  readonly #sessions = new Map<number, SlowedSession>();
  #sweptMs = 0;
  #latest: SlowedSession["delayed"] = null;

  constructor(deps: AdmissionDeps, shard: ShardId, group: RaftGroup<unknown>) {
    [this.#deps, this.#shard, this.#group] = [deps, shard, group];
  }

  /** What has delayed a write within the last second, or null. */
  get cause(): DelayCause | null {
    return this.#latest !== null && this.#deps.clock.nowMs() - this.#latest.atMs <= IDLE_MS
      ? this.#latest.cause
      : null;
  }

  /** Returns the sink to propose the session command `encoded` with. Otherwise it comes later (`paced`), or is refused. */
  admit(
    cache: CacheMachine,
    encoded: Uint8Array,
    sink: AttemptSink,
  ): AttemptSink | "paced" | "disk-full" | "busy" | "capacity" {
    const gate = this.#deps.gate();
    const write = new Write(cache, encoded, this.#group.heldBytes);
    const mayWait = this.#hasSessions() || this.#group.creditSources.size > 0 || gate?.hasSources === true;
    if (
      mayWait &&
      this.#delays(write, [...this.#group.creditSources, ...(gate?.sourcesOf(this.#shard, cache) ?? [])])
    )
      return "paced";
    if (this.#group.mayNotGrow && cache.mayGrow(write.decode().op)) return "disk-full";
    return gate?.admit(this.#shard, cache, write, sink) ?? sink;
  }

  /** Returns the sink for all `count` commands of a batch, or null if they must be admitted singly. */
  admitBatch(cache: CacheMachine, bytes: Uint8Array, count: number, sink: AttemptSink): AttemptSink | null {
    if (this.#hasSessions()) return null;
    for (const source of this.#group.creditSources)
      if (!source.covers(new Write(cache, bytes, this.#group.heldBytes + bytes.length))) return null;
    const gate = this.#deps.gate();
    return gate === null ? sink : gate.admitBatch(this.#shard, bytes.length, count, sink);
  }

  /** Lets the writes of `session` up to `sequence` pass the sources that must not make them fail. */
  markOverdue(session: number, sequence: number): void {
    const slowed = this.#sessions.get(session);
    if (slowed !== undefined) slowed.overdueTo = sequence;
  }

  #delays(write: Write, sources: readonly CreditSource[]): boolean {
    const { session, sequence, lowWater } = decodeSessionHeader(new ByteReader(write.encoded));
    const slowed = this.#sessions.get(session) ?? new SlowedSession();
    const nowMs = this.#deps.clock.nowMs();
    const { delayed } = slowed;
    const isAwaited = delayed !== null && lowWater <= delayed.sequence && nowMs - delayed.atMs <= IDLE_MS;
    // A lower sequence was admitted before, and is only resent. Delaying it would hide the awaited write behind it.
    if (isAwaited && sequence !== delayed.sequence) {
      if (sequence > delayed.sequence) this.#deps.onDelay(delayed.cause);
      return sequence > delayed.sequence;
    }
    slowed.delayed = null;
    // A new session adds nearly nothing, and other shards hold key locks until a transaction has ended.
    if (session === 0 || ["end", "decide"].includes(typeOfEncoded(write.encoded) ?? "")) return false;
    const [scarcest] = sources
      .filter((each) => !each.covers(write) && !(sequence <= slowed.overdueTo && each.yields?.() === true))
      .sort((one, other) => (one.sharedRate ?? 0) - (other.sharedRate ?? 0));
    if (scarcest === undefined) return false;
    // The sessions share the rate equally, so a light writer passes a heavy one.
    const bytesPerMs = (scarcest.sharedRate ?? 0) / 1_000 / this.#sessions.set(session, slowed).size;
    slowed.balanceBytes = Math.min(
      slowed.balanceBytes + bytesPerMs * (nowMs - slowed.seenMs),
      bytesPerMs * SAVED_MS_MAX,
    );
    slowed.seenMs = nowMs;
    if (slowed.balanceBytes > 0) {
      slowed.balanceBytes -= write.encoded.length;
      return false;
    }
    slowed.delayed = { sequence, cause: scarcest.cause, atMs: nowMs };
    this.#latest = slowed.delayed;
    scarcest.onDelay?.();
    this.#deps.onDelay(scarcest.cause);
    return true;
  }

  #hasSessions(): boolean {
    const nowMs = this.#sessions.size === 0 ? 0 : this.#deps.clock.nowMs();
    if (nowMs - this.#sweptMs >= SAVED_MS_MAX) {
      this.#sweptMs = nowMs;
      for (const [id, { seenMs }] of this.#sessions) if (nowMs - seenMs > IDLE_MS) this.#sessions.delete(id);
    }
    return this.#sessions.size > 0;
  }
}

class Write implements WriteCost, EstimatedWrite {
  readonly encoded: Uint8Array;
  readonly logBytes: number;
  readonly #cache: CacheMachine;
  #decoded: (ReturnType<WriteCost["decode"]> & ReturnType<EstimatedWrite["decode"]>) | null = null;

  constructor(cache: CacheMachine, encoded: Uint8Array, logBytes: number) {
    this.#cache = cache;
    this.encoded = encoded;
    this.logBytes = logBytes;
  }

  decode() {
    if (this.#decoded !== null) return this.#decoded;
    const op = decodeSessionOp(new ByteReader(this.encoded)).command;
    const { bytes, entries } = this.#cache.growthOf(op);
    this.#decoded = { op, type: op.type, bytes, entries };
    return this.#decoded;
  }
}
