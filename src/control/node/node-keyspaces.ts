/** The eventual keyspaces of a node. A member without data uses them as a client does, so a write is on another member once it is acknowledged. */

import { holdersIn } from "../../fleet/cluster/holders.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { KeyspaceApi } from "../../library/eventual-api/keyspace-api.ts";
import { LocalKeyspaces } from "../../library/eventual-api/local-keyspaces.ts";
import { remoteKeyspaces } from "../../library/eventual-api/remote-keyspaces.ts";
import type { ClusterNode } from "./cluster-node.ts";

/** Returns the keyspace API of a node. `current` returns the present instance of the node. */
export function keyspacesOf(current: () => ClusterNode): KeyspaceApi {
  const local = new LocalKeyspaces(current);
  if (current().options.weight > 0) return local;
  const remotes = new WeakMap<ClusterNode, KeyspaceApi>();
  const choose = (): KeyspaceApi => {
    const node = current();
    // A node that cannot serve also uses the local keyspaces, because they reject with the right error.
    if (
      node.holdsKeyspaces() ||
      node.control.map === null ||
      node.lifecycle.isClosed ||
      node.router.refusal !== null
    )
      return local;
    const remote =
      remotes.get(node) ??
      remoteKeyspaces({
        calls: node.calls,
        members: () => holdersToAsk(node),
        requestTimeoutMs: node.options.requestTimeoutMs,
      });
    remotes.set(node, remote);
    return remote;
  };
  return new Proxy({} as KeyspaceApi, {
    get: (_target, method) => {
      const api = choose();
      return Reflect.get(api, method)?.bind(api);
    },
  });
}

/**
 * Returns the members with data in the order in which to try them. Members that gossip reports alive come first, and among them
 * those in this node's zone.
 */
function holdersToAsk({ control, gossip, options }: ClusterNode): readonly NodeId[] {
  const distance = ({ nodeId, zone }: { nodeId: NodeId; zone: string }): number =>
    (gossip.member(nodeId)?.state === "alive" ? 0 : 2) + (zone === options.zone ? 0 : 1);
  return holdersIn(control.map)
    .filter(({ state }) => state !== "dead")
    .sort((left, right) => distance(left) - distance(right))
    .map(({ nodeId }) => nodeId);
}
