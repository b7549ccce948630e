/** Implements `BGSAVE`: a checkpoint of every replica on this node, which holds all that the replica had applied when the save began. */

import type { ClusterNode } from "../../control/node/cluster-node.ts";
import type { Saves } from "../../servers/admin/admin-api.ts";

const POLL_MS = 20;

export class BackgroundSaves implements Saves {
  isRunning = false;
  succeededAtMs: number | null = null;
  hasFailed = false;
  savedChanges = 0;
  readonly #current: () => ClusterNode;

  constructor(current: () => ClusterNode) {
    this.#current = current;
  }

  begin(): void {
    if (this.isRunning) return;
    this.isRunning = true;
    const node = this.#current();
    const { groups, clock, lifecycle } = node;
    const { checkpointsFailed } = groups.counters;
    const changes = node.metrics().counters.cache_commands_changing_total ?? 0;
    const wanted = Array.from(groups.groups(), (group) => ({ group, isTaken: group.takeCheckpoint() }));
    const look = (): void => {
      // A replica that has left this node needs no checkpoint.
      const missing = wanted.filter(({ group, isTaken }) => groups.get(group.id) === group && !isTaken());
      const hasFailed =
        lifecycle.isClosed ||
        groups.counters.checkpointsFailed > checkpointsFailed ||
        missing.some(({ group }) => group.isHalted);
      if (missing.length > 0 && !hasFailed) {
        clock.setTimer(POLL_MS, look);
        return;
      }
      this.isRunning = false;
      this.hasFailed = hasFailed;
      if (hasFailed) return;
      this.succeededAtMs = clock.wallMs();
      this.savedChanges = changes;
    };
    look();
  }
}
