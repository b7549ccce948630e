/**
 * `crema join` on the side of the cluster: a member brings in the node at an address. The invited node decides, and never loses data. It
 * comes if it is waiting for a cluster, or if it is alone in an empty one.
 */
import { type Address, formatAddress, parseAddress, sameAddress } from "../../base/address.ts";
import { SINCE } from "../../base/cluster-version.ts";
import { CremaError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Member } from "../../contracts/member.ts";
import type { Rpc } from "../../transport/rpc.ts";
import { METHOD_WHO } from "./neighbours.ts";
import type { OwnAddress } from "./own-address.ts";

const METHOD_INVITE = "cluster.invite";
const CALL_TIMEOUT_MS = 2_000;
const PING_MS = 250;
/** A lone node leaves its empty cluster at its second meeting with another cluster, and gossip reports a meeting every 5 s. */
const SWITCH_WAIT_MS = 8_000;

/** What answered at an address. `waiting`: a node without a cluster, which has accepted. `foreign`: a member of another cluster. */
export type Invitee =
  | { readonly state: "member" | "waiting"; readonly address: Address; readonly nodeId: NodeId }
  | { readonly state: "foreign" | "unavailable"; readonly address: Address };

export class Invitations {
  readonly #node: Member & { readonly ownAddress: OwnAddress };
  readonly #calls: Rpc;

  /** `accept` makes this node seek the cluster of the given member, unless it knows of a cluster already. */
  constructor(
    node: Member & { readonly ownAddress: OwnAddress },
    calls: Rpc,
    accept: (member: Address) => boolean,
  ) {
    this.#node = node;
    this.#calls = calls;
    calls.handle(METHOD_INVITE, (params) => {
      const member = typeof params === "string" ? parseAddress(params) : null;
      return member !== null && accept(member);
    });
  }

  /** Invites the node at `address` if it has no cluster. */
  async invite(address: Address): Promise<Invitee> {
    const options = { timeoutMs: CALL_TIMEOUT_MS };
    try {
      const { remote, speaks, self } = await this.#calls.callAddress(address, METHOD_WHO, null, options);
      if (self) return { state: "unavailable", address };
      if (remote.clusterId !== null) return { state: "member", address, nodeId: remote.node };
      if (speaks < SINCE.invitations) return { state: "unavailable", address };
      const own = formatAddress(this.#node.ownAddress.value);
      const { value } = await this.#calls.callAddress(address, METHOD_INVITE, own, options);
      return value === true
        ? { state: "waiting", address, nodeId: remote.node }
        : { state: "unavailable", address };
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      return { state: error.code === "CREMA_CLUSTER_MISMATCH" ? "foreign" : "unavailable", address };
    }
  }

  /** Resolves with whether all `invitees` that can come have become members, and at least one has. */
  async admitted(invitees: readonly Invitee[], timeoutMs: number): Promise<boolean> {
    const { clock, gossip, nodeId, waitFor } = this.#node;
    const startMs = clock.nowMs();
    const missing = (state: Invitee["state"]): readonly Invitee[] =>
      invitees.filter((each) => each.state === state && !this.#isMember(each));
    const isSettled = (): boolean =>
      missing("waiting").length === 0 &&
      (missing("foreign").length === 0 || clock.nowMs() - startMs >= SWITCH_WAIT_MS);
    while (!isSettled() && clock.nowMs() - startMs < timeoutMs && this.#node.control.isListed) {
      // Links between clusters are refused, but gossip is heard. A ping for this node's own id claims nobody's address.
      for (const { address } of missing("foreign")) gossip.look(address, nodeId);
      await waitFor(isSettled, PING_MS);
    }
    return missing("waiting").length === 0 && invitees.some((each) => this.#isMember(each));
  }

  #isMember(invitee: Invitee): boolean {
    const members = this.#node.control.map?.members ?? [];
    if ("nodeId" in invitee) return members.some(({ nodeId }) => nodeId === invitee.nodeId);
    return (
      invitee.state === "foreign" && members.some(({ address }) => sameAddress(address, invitee.address))
    );
  }
}
