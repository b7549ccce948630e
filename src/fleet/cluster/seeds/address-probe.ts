/** The one reading of a call to an address. Only a refused connection proves that no node runs there; silence may hide a member. */

import type { Address } from "../../../foundation/base/address.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { WHO } from "../../../network/transport/call.ts";
import type { AddressedResult, Rpc } from "../../../network/transport/rpc.ts";

/** Probes are anonymous, so that members of any cluster respond, and none counts the call as a contact between two clusters. */
export const PROBE = Object.freeze({ timeoutMs: 2_000, isAnonymous: true });

/** The result of a call to an address. A `clone` is another process with this node's id. */
export type AddressFinding<Value = unknown> =
  | ({ readonly type: "node" } & AddressedResult<Value>)
  | { readonly type: "refused" | "silent" | "clone"; readonly error: CremaError };

/** Converts the outcome of a call to an address into a finding. */
export async function findingOf<Value>(
  call: Promise<AddressedResult<Value>>,
): Promise<AddressFinding<Value>> {
  try {
    return { type: "node", ...(await call) };
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    if (error.code === "CREMA_ID_CONFLICT") return { type: "clone", error };
    return { type: isRefusal(error.message) ? "refused" : "silent", error };
  }
}

/** Whether the message of a failed call says that the machine was reached, and nothing listens at the port. */
export function isRefusal(failure: string): boolean {
  return failure.includes("ECONNREFUSED");
}

/** Asks once who runs at `address`. */
export function probe(calls: Rpc, address: Address, timeoutMs: number = PROBE.timeoutMs) {
  return findingOf(calls.callAddress(address, WHO, null, { ...PROBE, timeoutMs }));
}
