/** Asks which node, and of which cluster, runs at an address. */
import type { Address } from "../../base/address.ts";
import { CremaError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Rpc } from "../../transport/rpc.ts";

export const METHOD_WHO = "node.who";
const ASK_TIMEOUT_MS = 2_000;

/**
 * Who lives at an address: asked before anything is given up for them.
 */
export class Neighbours {
  readonly #calls: Rpc;

  constructor(calls: Rpc, self: NodeId) {
    this.#calls = calls;
    calls.handle(METHOD_WHO, () => self);
  }

  /** Whether a member of another cluster answers at `address`: it refuses the link. */
  isForeign(address: Address): Promise<boolean> {
    return this.#calls.callAddress(address, METHOD_WHO, null, { timeoutMs: ASK_TIMEOUT_MS }).then(
      () => false,
      (error: unknown) => error instanceof CremaError && error.code === "CREMA_CLUSTER_MISMATCH",
    );
  }
}
