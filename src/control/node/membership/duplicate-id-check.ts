/**
 * A disk that was copied while its node lived, and is started at another address: two processes would be one voter, and could
 * undo each other's word. So a node that comes back elsewhere first asks at the address where it was known; whoever answers there
 * under its id is the node, and this is the copy. Asked before anything is opened: not even a vote may be given.
 *
 * Nobody can tell from a disk alone whether its node is only cut off, or paused. Then the cluster decides: it takes the copy for the
 * node's next life, and the former one ends as soon as it hears of that.
 */

import type { StoredPast } from "../../../consensus/log-store/log-store.ts";
import { decodeMap } from "../../../fleet/cluster/cluster-codec.ts";
import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import type { Address } from "../../../foundation/base/address.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { WHO } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";

/** A machine that is gone answers nothing; a return must not wait long for that. */
const ANSWER_WITHIN_MS = 500;

/** Where the newest map in `past` has `node`; null when it does not tell. */
export function formerAddress(past: StoredPast | undefined, node: NodeId): Address | null {
  const map = past?.node?.map;
  return map == null ? null : (findMember(decodeMap(map), node)?.address ?? null);
}

/** Why the process at `address` is this very node, in the words of the handshake; null when nobody there is. */
export async function formerSelfAt(
  address: Address,
  calls: Rpc,
  timeoutMs = ANSWER_WITHIN_MS,
): Promise<string | null> {
  try {
    await calls.callAddress(address, WHO, null, { timeoutMs });
    return null;
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    return error.code === "CREMA_ID_CONFLICT" ? error.message : null;
  }
}
