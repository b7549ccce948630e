/**
 * The figures that the doors of a member keep of its last hour, for the doors of the others. What is in them is the doors' own business.
 */

import type { NodeId } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";

const FIGURES = defineQuery("node.figures", {
  request: wire.unchecked(),
  response: wire.unchecked(),
  timeoutMs: 2_000,
});

export class MemberMetrics {
  readonly #self: NodeId;
  readonly #calls: Rpc;
  /** Set by whoever opens the doors. null: they keep none. */
  tell: (question: unknown) => unknown = () => null;

  constructor(self: NodeId, calls: Rpc) {
    this.#self = self;
    this.#calls = calls;
    calls.handle(FIGURES, (question) => this.tell(question));
  }

  /** Rejects with what a call fails with. */
  async ask(member: NodeId, question: unknown): Promise<unknown> {
    if (member === this.#self) return this.tell(question);
    return await this.#calls.call(member, FIGURES, question);
  }
}
