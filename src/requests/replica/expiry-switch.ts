/** DEBUG SET-ACTIVE-EXPIRE: whether leaders remove expired keys before somebody asks. Any member may lead the shard of a key, so all are told. */

import type { Member } from "../../fleet/member/member.ts";
import { otherMembers } from "../../fleet/member/member.ts";
import { SINCE } from "../../foundation/base/cluster-version.ts";
import type { Rpc } from "../../network/transport/rpc.ts";

const METHOD_EXPIRING = "node.set-expiring";
const CALL = Object.freeze({ timeoutMs: 2_000, needs: SINCE.expirySwitch });

export interface ExpiringMember extends Pick<Member, "control" | "nodeId"> {
  readonly calls: Rpc;
  readonly shards: { expiresByItself: boolean };
}

export function serveExpirySwitch({ calls, shards }: ExpiringMember): void {
  calls.handle(METHOD_EXPIRING, (isOn) => {
    shards.expiresByItself = isOn !== false;
    return null;
  });
}

/** Until each restarts. Rejects if one was not reached; the others have obeyed. */
export async function switchExpiry(node: ExpiringMember, isOn: boolean): Promise<void> {
  node.shards.expiresByItself = isOn;
  await Promise.all(otherMembers(node).map((member) => node.calls.call(member, METHOD_EXPIRING, isOn, CALL)));
}
