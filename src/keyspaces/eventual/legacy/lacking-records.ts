/** Hand-off from a peer of release 0.2.0. */

import type { Digest } from "../../crdt/range-digests.ts";
import type { Collection } from "../collection.ts";
import { lackingOf, type Receiving } from "../receiving.ts";

/** Handles `ASK_LACKING`. That request cannot be refused, so it gets no response if the records cannot be confirmed. */
export async function answerLacking(
  receiving: Receiving,
  collection: Collection,
  branch: number,
  digests: readonly Digest[],
): Promise<readonly number[] | null> {
  collection.pledge(branch);
  const lacking = lackingOf(collection, branch, digests);
  if (receiving.isSealed || !(await receiving.whenStored(collection.id))) return null;
  return lacking;
}
