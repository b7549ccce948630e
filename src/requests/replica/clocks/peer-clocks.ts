/** The latest readings of other members' clocks. One reading serves all shards that this node leads. */

import type { BootNonce, NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { defineQuery, noResponse } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { ClockReading } from "./elapsed-time.ts";

/** The times go into log entries, which every replica must be able to decode. */
const TIME = wire.where(wire.number, "a time", (ms) => Math.abs(ms) < 2 ** 50);
const CLOCKS = defineQuery("node.clocks", {
  response: wire.row({ boot: wire.bootNonce, monotonicMs: TIME, wallMs: TIME }),
  timeoutMs: 1_000,
});

/** A reading is taken again when it is needed and older than this. */
export const READING_FRESH_MS = 10_000;
/** An older reading is dropped: the allowance for drift would make it useless. */
const READING_KEPT_MS = 3_600_000;

export class PeerClocks {
  readonly #self: NodeId;
  readonly #boot: BootNonce;
  readonly #clock: Clock;
  readonly #calls: Pick<Rpc, "call">;
  readonly #readings = new Map<NodeId, ClockReading>();
  readonly #asking = new Set<NodeId>();
  /** Called when a reading of `node` has arrived. */
  onReading: (node: NodeId) => void = () => {};

  constructor(self: NodeId, boot: BootNonce, clock: Clock, calls: Pick<Rpc, "call" | "handle">) {
    this.#self = self;
    this.#boot = boot;
    this.#clock = clock;
    this.#calls = calls;
    calls.handle(CLOCKS, () => ({ boot, monotonicMs: clock.nowMs(), wallMs: clock.wallMs() }));
  }

  /** Returns this node's clocks now, followed by the readings that exist of `nodes`. */
  readings(nodes: readonly NodeId[]): ClockReading[] {
    const nowMs = this.#clock.nowMs();
    const own = { node: this.#self, boot: this.#boot, monotonicMs: nowMs, wallMs: this.#clock.wallMs() };
    return [
      { ...own, askedMs: nowMs, answeredMs: nowMs },
      ...nodes.flatMap((node) => this.#readings.get(node) ?? []),
    ];
  }

  /** Reads the clocks of those `nodes` that have no fresh reading and are not being asked. */
  refresh(nodes: readonly NodeId[]): void {
    const nowMs = this.#clock.nowMs();
    for (const [node, { askedMs }] of this.#readings)
      if (nowMs - askedMs > READING_KEPT_MS) this.#readings.delete(node);
    for (const node of nodes) {
      const ageMs = nowMs - (this.#readings.get(node)?.askedMs ?? Number.NEGATIVE_INFINITY);
      if (node !== this.#self && ageMs >= READING_FRESH_MS && !this.#asking.has(node))
        void this.#ask(node, nowMs);
    }
  }

  async #ask(node: NodeId, askedMs: number): Promise<void> {
    this.#asking.add(node);
    const clocks = await this.#calls.call(node, CLOCKS, null).catch(noResponse);
    this.#asking.delete(node);
    // An unreachable node is no witness for now, and is asked again with the next refresh.
    if (clocks === undefined) return;
    this.#readings.set(node, { node, ...clocks, askedMs, answeredMs: this.#clock.nowMs() });
    this.onReading(node);
  }
}
