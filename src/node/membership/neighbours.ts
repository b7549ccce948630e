/**
 * Who lives at an address: asked before anything is given up for them.
 */
import type { Address } from "../../base/address.ts";
import { CremaError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Calls } from "../../transport/rpc.ts";

const METHOD_WHO = "node.who";
const ASK_TIMEOUT_MS = 2_000;

export class Neighbours {
  readonly #calls: Calls;

  constructor(calls: Calls, self: NodeId) {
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
