/** The latest readings of other members' clocks. One reading serves all shards that this node leads. */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { BootNonce, NodeId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { ClockReading } from "./elapsed-time.ts";

const METHOD_CLOCKS = "node.clocks";
const CALL = Object.freeze({ timeoutMs: 1_000, needs: SINCE.wallClockExpiry });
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
    calls.handle(METHOD_CLOCKS, () => [boot, clock.nowMs(), clock.wallMs()]);
  }

  /** This node's clocks now, followed by the readings that exist of `nodes`. */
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
    let answer: unknown = null;
    try {
      answer = await this.#calls.call(node, METHOD_CLOCKS, null, CALL);
    } catch (error) {
      // An unreachable node is no witness for now, and is asked again with the next refresh.
      if (!(error instanceof CremaError)) throw error;
    } finally {
      this.#asking.delete(node);
    }
    if (!isAnswer(answer)) return;
    const [boot, monotonicMs, wallMs] = answer;
    this.#readings.set(node, { node, boot, monotonicMs, wallMs, askedMs, answeredMs: this.#clock.nowMs() });
    this.onReading(node);
  }
}

/** The numbers go into log entries, which every replica must be able to decode. */
function isAnswer(
  answer: unknown,
): answer is readonly [boot: BootNonce, monotonicMs: number, wallMs: number] {
  if (!Array.isArray(answer)) return false;
  const [boot, monotonicMs, wallMs] = answer as readonly unknown[];
  const isTime = (ms: unknown): boolean => typeof ms === "number" && Math.abs(ms) < 2 ** 50;
  return typeof boot === "string" && /^[0-9a-f]{16}$/.test(boot) && isTime(monotonicMs) && isTime(wallMs);
}
