/** DEBUG SET-ACTIVE-EXPIRE: whether leaders remove expired keys before somebody asks. Any member may lead the shard of a key, so all are told. */

import type { Member } from "../../fleet/member/member.ts";
import { otherMembers } from "../../fleet/member/member.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";

const SET_EXPIRING = defineCall("node.set-expiring", {
  request: wire.boolean,
  isRepeatable: true,
});

export interface ExpiringMember extends Pick<Member, "control" | "nodeId"> {
  readonly calls: Rpc;
  readonly shards: { expiresByItself: boolean };
}

export function serveExpirySwitch({ calls, shards }: ExpiringMember): void {
  calls.handle(SET_EXPIRING, (isOn) => {
    shards.expiresByItself = isOn;
  });
}

/** Until each restarts. Rejects if one was not reached; the others have obeyed. */
export async function switchExpiry(node: ExpiringMember, isOn: boolean): Promise<void> {
  node.shards.expiresByItself = isOn;
  await Promise.all(otherMembers(node).map((member) => node.calls.call(member, SET_EXPIRING, isOn)));
}
