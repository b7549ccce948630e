/** Decides when the cluster port refuses a connection that has no user login. */
import type { ClusterNode } from "../../control/node/cluster-node.ts";

const PROMOTING = Object.freeze({
  code: "CREMA_NOT_READY",
  message: "this node is being promoted from a read replica",
} as const);

const NEEDS_SECRET = Object.freeze({
  code: "CREMA_NOT_AUTHENTICATED",
  message:
    "this cluster restricts its default user, but has no secret by which a client could prove its rights: create one with " +
    "'crema secret', and give it to the nodes and the client; or start the nodes with --insecure",
} as const);

export interface PortState {
  /** Whether the node is founded from a read replica, whose directory a crash would bring back without the writes since. */
  isPromoting(): boolean;
  /** Whether a client would bypass the rules of the default user, because the port needs no key. */
  lacksSecret(): boolean;
}

export function guardClusterPort(state: PortState): ClusterNode["links"]["objectionWithoutLogin"] {
  return ({ address }, purpose) => {
    if (state.isPromoting()) return PROMOTING;
    // A client listens on no port.
    const isClient = purpose === "client" || address.port === 0;
    return isClient && state.lacksSecret() ? NEEDS_SECRET : null;
  };
}
