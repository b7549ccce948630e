/**
 * The figures that the doors of a member keep of its last hour, for the doors of the others. What is in them is the doors' own business.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Rpc } from "../../network/transport/rpc.ts";

const METHOD_FIGURES = "node.figures";
/** The first cluster version whose programs answer it. */
const ASKED_SINCE = 2;
const CALL_TIMEOUT_MS = 2_000;

export class MemberMetrics {
  readonly #self: NodeId;
  readonly #calls: Rpc;
  /** Set by whoever opens the doors. null: they keep none. */
  tell: (question: unknown) => unknown = () => null;

  constructor(self: NodeId, calls: Rpc) {
    this.#self = self;
    this.#calls = calls;
    calls.handle(METHOD_FIGURES, (question) => this.tell(question));
  }

  /** Rejects with what a call fails with; CREMA_PROTOCOL: its program keeps none. */
  async ask(member: NodeId, question: unknown, timeoutMs = CALL_TIMEOUT_MS): Promise<unknown> {
    if (member === this.#self) return this.tell(question);
    const options = { timeoutMs, needs: ASKED_SINCE };
    return await this.#calls.call(member, METHOD_FIGURES, question, options);
  }
}
