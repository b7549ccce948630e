/**
 * The order of one connection's requests. They start in order of arrival, and take effect as on a single server. The requests that are
 * unanswered together form a *wave*, and any other request waits until the wave has ended. A wave is one of these:
 *
 * - a *run*: any plain requests, which the node sends in one batch;
 * - requests that one path keeps in order by itself, such as the lane of the only shard;
 * - reads on several shards, whose replies are checked afterwards.
 *
 * A run costs more than the others, so a connection uses runs only while its pipelines would otherwise wait.
 * @see docs/decisions/0083-order-across-shards.md
 */
import { ANY_SHARD, NO_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { PipelineApi, PipelineRun } from "../../../requests/contracts/request-api.ts";

/**
 * How a request reaches its keys.
 * - `none`: it uses no keys.
 * - `log`: as one command in the log of their shard.
 * - `read`: as a linearizable read, which sees earlier commands of its lane and may see later ones.
 * - `local-read`: at a replica that may lack earlier commands.
 * - `script`: as a command that is undone and sent again if it needs another shard. The next script runs on condition that it has run.
 * - `executor`: by cross-shard execution, which keeps the order within a key family.
 * - `multi-step`: by steps on several shards, or in several turns.
 * - `exclusive`: it blocks, or depends on all earlier requests, or changes how later ones run.
 */
export type Path =
  "none" | "log" | "read" | "local-read" | "script" | "executor" | "multi-step" | "exclusive";

/** The shard or key family within which a path keeps the order. `ANY_SHARD` keeps none. */
export type Sequence = ShardId | string;

/** A connection stops using runs after this many in a row whose requests had one path, and would have fitted one wave. */
const NEEDLESS_RUNS_MAX = 4;

export class ConnectionOrder {
  /** Whether the wave has reads of several shards, which have to be checked. */
  isSpread = false;
  /** The layout by which the requests of the wave were routed. */
  #map: ShardMap | null = null;
  /** The path of the youngest request in the wave. It is `none` while the wave is empty, and `multi-step` once it admits nothing more. */
  #path: Path = "none";
  #sequence: Sequence = ANY_SHARD;
  #hasOnlyCheckedReads = false;
  #run: PipelineRun | null = null;
  #runsLeft = 0;

  /** Whether a read after READONLY would have to wait. It then runs as a linearizable read, if that can start at once. */
  get delaysLocalReads(): boolean {
    return this.#path !== "none" && this.#path !== "local-read";
  }

  /** Whether the next request should ask {@link runFor}. `hasFollower` says that another one has arrived behind it. */
  wantsRun(hasFollower: boolean): boolean {
    return this.#path === "none" ? hasFollower && this.#runsLeft > 0 : this.#run !== null;
  }

  /** Returns the run that takes a request with `effort`, or null. The caller must then add the request to it, and call {@link add}. */
  runFor(pipelines: PipelineApi, map: ShardMap, timeoutMs: number, effort: number): PipelineRun | null {
    if (this.#run === null || this.#path === "none") {
      this.#run = pipelines.open(timeoutMs);
      this.#map = map;
      this.#runsLeft--;
    }
    if (map !== this.#map || !this.#run.takes(effort)) return null;
    this.#run.effort += effort;
    return this.#run;
  }

  /** Whether a request may start outside a run. `isCheckedRead` says that it is a read whose reply can be checked. */
  admits(map: ShardMap | null, path: Path, sequence: Sequence, isCheckedRead: boolean): boolean {
    if (path === "none") return true;
    // A run whose first request was not added is empty.
    if (this.#path === "none") this.#run = null;
    const fits = this.#run === null && this.#fits(map, path, sequence, isCheckedRead);
    if (!fits && this.#run === null) this.expectRuns();
    return fits;
  }

  /** Adds a request that starts now. */
  add(map: ShardMap | null, path: Path, sequence: Sequence, isCheckedRead: boolean): void {
    if (path === "none") return;
    const isFirst = this.#path === "none";
    const isMixed =
      this.#run !== null &&
      !isFirst &&
      (path !== this.#path || !this.#fits(map, path, sequence, isCheckedRead));
    if (isMixed) this.expectRuns();
    this.#map = map;
    this.#path = path;
    this.#sequence = isFirst || sequence === this.#sequence ? sequence : ANY_SHARD;
    this.#hasOnlyCheckedReads = isCheckedRead && (isFirst || this.#hasOnlyCheckedReads);
    this.isSpread = this.#run === null && this.#hasOnlyCheckedReads && this.#sequence === ANY_SHARD;
  }

  /** Makes the next pipelines use runs. */
  expectRuns(): void {
    this.#runsLeft = NEEDLESS_RUNS_MAX;
  }

  /** Whether the running requests were routed by `map`. */
  hasLayout(map: ShardMap | null): boolean {
    return map === this.#map;
  }

  /** Admits no further request to the wave. */
  close(): void {
    this.#path = "multi-step";
    this.#hasOnlyCheckedReads = false;
    this.#run = null;
  }

  /** Begins the next wave. No request may be running. */
  clear(): void {
    this.#path = "none";
    this.#run = null;
    this.isSpread = false;
  }

  #fits(map: ShardMap | null, path: Path, sequence: Sequence, isCheckedRead: boolean): boolean {
    const last = this.#path;
    if (last === "none") return true;
    if (map !== this.#map) return false;
    if (path === "local-read") return last === path;
    if (isCheckedRead && this.#hasOnlyCheckedReads) return true;
    if (sequence !== this.#sequence || sequence === ANY_SHARD) return false;
    // With several shards, a command may wait for a key lock, and the next one of its lane would overtake it.
    const followsCommand = last === "log" && (map?.count === 1 || sequence === NO_SHARD);
    if (path === "log") return followsCommand;
    if (path === "read" || path === "script") return last === path || followsCommand;
    return path === "executor" && last === path;
  }
}
