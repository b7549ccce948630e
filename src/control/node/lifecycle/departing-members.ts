/**
 * Former members that may still be running. A draining node is removed from the cluster map before it releases its clients and hands over
 * its eventual records, so it needs the cluster for a while longer. Gossip and the links forget it at its removal, so it is called at its
 * address.
 */

import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { Address } from "../../../foundation/base/address.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { type CallSpec, noResponse } from "../../../network/transport/call.ts";

export class DepartingMembers {
  readonly #node: Member;
  readonly #members = new Map<NodeId, { readonly address: Address; readonly removedAtMs: number }>();

  constructor(node: Member) {
    this.#node = node;
  }

  mapChanged(map: ClusterMap, previous: ClusterMap | null): void {
    const { nodeId: self, clock } = this.#node;
    this.#forgetOld();
    for (const { nodeId, address, state } of holdersIn(previous))
      if (nodeId !== self && state !== "dead" && findMember(map, nodeId) === null)
        this.#members.set(nodeId, { address, removedAtMs: clock.nowMs() });
  }

  /** Calls all of them, and returns the responses. Omits those whose call fails. */
  async ask<Response>(spec: CallSpec<null, Response>): Promise<readonly Response[]> {
    this.#forgetOld();
    const responses = await Promise.all(
      [...this.#members].map(async ([nodeId, { address }]) => {
        const result = await this.#node.calls.callAddress(address, spec, null).catch(noResponse);
        return result?.remote.node === nodeId ? [result.value] : [];
      }),
    );
    return responses.flat();
  }

  #forgetOld(): void {
    const { clock, options } = this.#node;
    for (const [nodeId, { removedAtMs }] of this.#members)
      if (clock.nowMs() - removedAtMs > options.drainTimeoutMs) this.#members.delete(nodeId);
  }
}
