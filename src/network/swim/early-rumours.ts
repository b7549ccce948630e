/**
 * Broadcasts that a member hears before it has a cluster. Its seeds may belong to several, and the leaders and map versions of another
 * cluster would displace those of its own. So they are kept by cluster, and neither used nor spread until it has entered one.
 */
import type { ClusterId } from "../../foundation/base/ids.ts";
import type { Rumour } from "./messages.ts";
import { Rumours } from "./rumours.ts";

/** What is not kept arrives with a later state exchange. */
const CLUSTERS_MAX = 4;

export class EarlyRumours {
  readonly #keysMax: number;
  readonly #byCluster = new Map<ClusterId | null, Rumours>();

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  keep(cluster: ClusterId, rumour: Rumour): void {
    if (!this.#byCluster.has(cluster) && this.#byCluster.size < CLUSTERS_MAX)
      this.#byCluster.set(cluster, new Rumours(this.#keysMax));
    this.#byCluster.get(cluster)?.accept(rumour);
  }

  /** Returns those of `cluster`, the oldest first, and forgets all. */
  take(cluster: ClusterId | null): readonly Rumour[] {
    const kept = this.#byCluster.get(cluster)?.latest(Number.POSITIVE_INFINITY) ?? [];
    this.#byCluster.clear();
    return kept.reverse();
  }
}
