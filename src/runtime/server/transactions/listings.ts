/**
 * KEYS, SCAN and RANDOMKEY in a transaction. Its steps are fixed before any is answered, but these commands ask until they have enough. So each
 * becomes one step that is a script, which sees the earlier writes of the transaction while all shards are locked.
 */

import { scriptForm } from "../../../execution/commands/replies/script-reply.ts";
import { assert } from "../../../foundation/base/assert.ts";
import { ANY_SHARD } from "../../../foundation/base/ids.ts";
import { sha1 } from "../../../foundation/base/sha1.ts";
import type { Request } from "../request.ts";
import { orderOf } from "../scripts/script-orders.ts";

const source = "return redis.pcall(unpack(ARGV))";
const NAME = sha1(source);

/** Adds the step for `request` to its transaction. */
export function recordListing(request: Request): void {
  const order = orderOf(request, NAME, true, ["eval", source, "0", ...request.sent]);
  assert(order !== null, "a script without keys has a shard");
  request.writeOn(
    ANY_SHARD,
    { type: "run-script", source, order: { ...order, tells: undefined } },
    scriptForm,
  );
}
