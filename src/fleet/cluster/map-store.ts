/**
 * The newest cluster map this node has seen. Versions only grow; on one timeline, two maps of one version are the same map.
 */
import { assert } from "../../foundation/base/assert.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { compareTimelines, isLater, timelineOf } from "./recovery/timeline.ts";

export class MapStore {
  /** The latest map, or null before the first. Only {@link offer} sets it. */
  map: ClusterMap | null = null;
  readonly #onChange: (map: ClusterMap, previous: ClusterMap | null) => void;
  /** Called first for a map of a later timeline. Returns whether this node may take it. */
  onFork: (map: ClusterMap, previous: ClusterMap) => boolean = () => true;

  constructor(onChange: (map: ClusterMap, previous: ClusterMap | null) => void) {
    this.#onChange = onChange;
  }

  get version(): number {
    return this.map?.version ?? 0;
  }

  /** Takes `map` in if it is newer; true when it was. */
  offer(map: ClusterMap): boolean {
    const previous = this.map;
    if (previous !== null) {
      assert(previous.clusterId === map.clusterId, "a node belongs to one cluster", {
        ours: previous.clusterId,
        theirs: map.clusterId,
      });
      if (!isLater(map, previous)) return false;
      if (compareTimelines(timelineOf(map), timelineOf(previous)) > 0 && !this.onFork(map, previous))
        return false;
    }
    this.map = map;
    this.#onChange(map, previous);
    return true;
  }
}
