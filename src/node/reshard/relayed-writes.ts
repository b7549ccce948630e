/**
 * The outcomes of the writes that this node has relayed for clients of release 0.2.0. A write is relayed at most once, by the leader that
 * receives the shard's first refusal. If the client repeats it to a later leader, that one fetches the outcome from its predecessor.
 */
import { SINCE } from "../../base/cluster-version.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Clock } from "../../ports/clock.ts";
import type { Reply } from "../../shard/reply.ts";
import type { Rpc } from "../../transport/rpc.ts";
import { ByteReader } from "../../wire/byte-reader.ts";
import { ByteWriter } from "../../wire/byte-writer.ts";
import { decodeReply, encodeReply } from "../../wire/reply-codec.ts";

const METHOD = "node.relayed-write";
const CALL = { timeoutMs: 1_000, needs: SINCE.shardSplits };
const KEPT_MS = 10_000;
/** Slows down a client that repeats a write whose outcome nobody knows. */
const UNKNOWN_PAUSE_MS = 100;

/** undefined: the write may or may not have been applied. */
export type Outcome = Reply | undefined;

interface Relay {
  readonly outcome: Promise<Outcome>;
  endedAtMs: number;
}

export class RelayedWrites {
  readonly #clock: Clock;
  readonly #calls: Rpc;
  /** By shard, session and sequence, the oldest first. */
  readonly #relays = new Map<string, Relay>();

  constructor(clock: Clock, calls: Rpc) {
    this.#clock = clock;
    this.#calls = calls;
    calls.handle(METHOD, async (name) => {
      const outcome = await this.#relays.get(String(name))?.outcome;
      if (outcome === undefined) return null;
      const writer = new ByteWriter(64);
      encodeReply(writer, outcome);
      return writer.copy();
    });
  }

  /** Calls `relay` at once, and remembers its outcome. */
  run(name: string, relay: (ended: (outcome: Outcome) => void) => void): Promise<Outcome> {
    const outcome = new Promise<Outcome>(relay);
    const known = { outcome, endedAtMs: Number.POSITIVE_INFINITY };
    this.#relays.set(name, known);
    return outcome.finally(() => {
      known.endedAtMs = this.#clock.nowMs();
    });
  }

  /** The outcome of a write that this node or one of `others` may have relayed. */
  async find(name: string, others: readonly NodeId[]): Promise<Outcome> {
    const own = this.#relays.get(name)?.outcome;
    const outcome = await (own ??
      Promise.any(others.map((node) => this.#fetch(node, name))).catch(() => undefined));
    if (outcome === undefined)
      await new Promise<void>((resolve) => this.#clock.setTimer(UNKNOWN_PAUSE_MS, resolve));
    return outcome;
  }

  forgetOld(): void {
    const nowMs = this.#clock.nowMs();
    for (const [name, { endedAtMs }] of this.#relays) {
      if (nowMs - endedAtMs < KEPT_MS) break;
      this.#relays.delete(name);
    }
  }

  async #fetch(node: NodeId, name: string): Promise<Reply> {
    const bytes = await this.#calls.call(node, METHOD, name, CALL);
    if (bytes instanceof Uint8Array) return decodeReply(new ByteReader(bytes));
    throw new Error(`node ${node} does not know the outcome`);
  }
}
