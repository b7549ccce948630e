/**
 * The ids of a client that logs in as a user. Sessions, locks and blocked calls belong to such ids. They are a hash of the user name and of a
 * token that only the client knows, so any node can verify them without shared state, and no client can claim those of another process.
 */
import { createHash } from "node:crypto";
import { type BootNonce, bootNonce, type NodeId, nodeId } from "../../foundation/base/ids.ts";

/** `user` and `token` are binary strings. */
export function clientIds(user: string, token: string): { readonly node: NodeId; readonly boot: BootNonce } {
  const hash = createHash("sha256").update(`${user.length}:${user}${token}`, "latin1").digest("hex");
  return { node: nodeId(hash.slice(0, 16)), boot: bootNonce(hash.slice(16, 32)) };
}
