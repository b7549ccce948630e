/**
 * The outcomes of the writes that this node has relayed for clients of release 0.2.0. A write is relayed at most once, by the node that
 * has proposed the entry of its first refusal. If the client repeats it to a later leader, that one fetches the outcome from its predecessor.
 */

import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { type Clock, sleep } from "../../../foundation/ports/clock.ts";
import { IDLE, SOON, type Tasks } from "../../../foundation/scheduler/tasks.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { decodeReply, encodeReply } from "../../../storage/shard/reply-codec.ts";

const OUTCOME = defineQuery("node.relayed-write", {
  since: SINCE.shardSplits,
  request: wire.string,
  response: wire.nullable(wire.bytes),
  timeoutMs: 2_000,
});
const KEPT_MS = 10_000;
/** How long a former leader waits to apply the first refusal, if its successor asks before that. */
const CATCH_UP_MS = 1_000;
/** The pause that slows down a client which repeats a write with an unknown outcome. */
const UNKNOWN_PAUSE_MS = 100;

/** The reply to a relayed write, or undefined if it is unknown whether the write was applied. */
export type Outcome = Reply | undefined;

interface Relay {
  readonly outcome: Promise<Outcome>;
  endedAtMs: number;
}

/** A relay that another node has asked for before it began. */
interface Expected {
  readonly sinceMs: number;
  readonly outcome: Promise<Outcome>;
  resolve(outcome: Outcome | Promise<Outcome>): void;
}

/** The name of a write consists of its shard, session and sequence. */
export class RelayedWrites {
  readonly #clock: Clock;
  readonly #calls: Rpc;
  /** The relays by the name of their write, oldest first. */
  readonly #relays = new Map<string, Relay>();
  readonly #expected = new Map<string, Expected>();
  /** When this node first asked others for an outcome, the oldest first. */
  readonly #soughtAtMs = new Map<string, number>();

  constructor(clock: Clock, tasks: Tasks, calls: Rpc) {
    this.#clock = clock;
    this.#calls = calls;
    tasks.add(() => this.#forgetOld());
    calls.handle(OUTCOME, async (name) => {
      tasks.wake();
      const { outcome } = this.#relays.get(name) ?? this.#expect(name);
      const reply = await outcome;
      if (reply === undefined) return null;
      const writer = new ByteWriter(64);
      encodeReply(writer, reply);
      return writer.copy();
    });
  }

  /** Whether this node has relayed the write, or has asked others about it. */
  knows(name: string): boolean {
    return this.#relays.has(name) || this.#soughtAtMs.has(name);
  }

  /** Calls `relay` at once, and remembers its outcome. */
  run(name: string, relay: (ended: (outcome: Outcome) => void) => void): Promise<Outcome> {
    const outcome = new Promise<Outcome>(relay);
    const known = { outcome, endedAtMs: Number.POSITIVE_INFINITY };
    this.#relays.set(name, known);
    this.#expected.get(name)?.resolve(outcome);
    return outcome.finally(() => {
      known.endedAtMs = this.#clock.nowMs();
    });
  }

  /** Finds the outcome of a write that this node or one of `others` may have relayed. */
  async find(name: string, others: readonly NodeId[]): Promise<Outcome> {
    if (!this.knows(name)) this.#soughtAtMs.set(name, this.#clock.nowMs());
    const own = this.#relays.get(name)?.outcome;
    const outcome = await (own ??
      Promise.any(others.map((node) => this.#fetch(node, name))).catch(() => undefined));
    if (outcome === undefined) await sleep(this.#clock, UNKNOWN_PAUSE_MS);
    return outcome;
  }

  #forgetOld(): number {
    const nowMs = this.#clock.nowMs();
    for (const [name, { endedAtMs }] of this.#relays) {
      if (nowMs - endedAtMs < KEPT_MS) break;
      this.#relays.delete(name);
    }
    for (const [name, atMs] of this.#soughtAtMs) {
      if (nowMs - atMs < KEPT_MS) break;
      this.#soughtAtMs.delete(name);
    }
    for (const [name, { sinceMs, resolve }] of this.#expected) {
      if (nowMs - sinceMs < CATCH_UP_MS) break;
      this.#expected.delete(name);
      resolve(undefined);
    }
    return this.#relays.size + this.#soughtAtMs.size + this.#expected.size > 0 ? SOON : IDLE;
  }

  #expect(name: string): Expected {
    const known = this.#expected.get(name);
    if (known !== undefined) return known;
    let resolve: Expected["resolve"] = () => {};
    const outcome = new Promise<Outcome>((settle) => {
      resolve = settle;
    });
    const expected = { outcome, resolve, sinceMs: this.#clock.nowMs() };
    this.#expected.set(name, expected);
    return expected;
  }

  async #fetch(node: NodeId, name: string): Promise<Reply> {
    const bytes = await this.#calls.call(node, OUTCOME, name);
    if (bytes !== null) return decodeReply(new ByteReader(bytes));
    throw new Error(`node ${node} does not know the outcome`);
  }
}
