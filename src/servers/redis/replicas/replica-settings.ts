/** What CONFIG SET decides for the replicas of Redis that are connected to this node. */
export class ReplicaSettings {
  /** So often they are shown that the node is there. */
  pingSeconds = 10;
  /** Keys are removed with UNLINK instead of DEL, so that a large one does not stall them. */
  unlinks = false;
}
