/**
 * Every key has exactly one owner, also while shards split and merge. Three things are watched:
 *   - after every entry, the shards that the logs have made so far cover each hash value once;
 *   - a split gives each key of the parent to the parent or to the child, and adds none;
 *   - a merge gives the parent each key that the child had when it retired, with its value, version and time of expiry.
 * That each replica stores only keys which hash to it is left to `keys-on-their-shard`.
 * @see docs/decisions/0062-splits-and-merges.md
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import { type ShardId, shardOfGroup } from "../../foundation/base/ids.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Life } from "../life.ts";
import { contentsOf } from "../shard-contents.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { PerReplica } from "./per-replica.ts";

/** A replica after an entry, while its node knows of a split. */
interface PreSplitState {
  readonly cache: CacheMachine;
  readonly count: number;
  readonly revision: number;
  readonly contents: ReadonlyMap<string, string>;
}

interface Layout {
  readonly version: number;
  /** The shard count in this layout, or 0 if a merge has ended the shard. */
  readonly count: number;
}

export class OneOwner implements Checker {
  readonly name = "one-owner";
  readonly #context: CheckerContext;
  /** By cluster and shard, the newest layout that any replica has had. */
  readonly #layouts = new Map<string, Map<number, Layout>>();
  /** The contents of retired shards, by cluster, shard and layout version. */
  readonly #retired = new Map<string, ReadonlyMap<string, string>>();
  readonly #before = new PerReplica<PreSplitState>();
  /** The contents of the child that the entry being applied has opened. */
  #child: ReadonlyMap<string, string> | null = null;

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  opened(life: Life, { id, machine, raft }: RaftGroup<unknown>): void {
    if (!(machine instanceof ShardMachine) || machine.splitCount === 0) return;
    this.#recordLayout(life, shardOfGroup(id), machine.cache);
    if (raft.applied === machine.cache.appliedIndex) this.#child = contentsOf(machine.cache);
  }

  after(): void {
    this.#child = null;
  }

  applied(life: Life, { id, machine }: RaftGroup<unknown>): void {
    const child = this.#child;
    this.#child = null;
    if (!(machine instanceof ShardMachine)) return;
    const { cache, splitCount: count } = machine;
    const before = this.#before.get(life, id);
    if (before?.cache === cache && before.count < count && child !== null)
      this.#compare(life, shardOfGroup(id), before, child);
    if (count > 0 && this.#recordLayout(life, shardOfGroup(id), cache)) this.#checkCover(life);
    if (life.node.control.map?.split === undefined) this.#before.delete(life, id);
    else this.#before.set(life, id, { cache, count, revision: cache.revision, contents: contentsOf(cache) });
  }

  ended(life: Life): void {
    this.#before.dropLife(life);
  }

  /** Returns the layouts in the node's cluster. On the cluster's first change, they are initialised to `founding` shards. */
  #layoutsOf({ node }: Life, founding = 0): Map<number, Layout> {
    const layouts =
      this.#layouts.get(node.clusterId ?? "") ??
      new Map(Array.from({ length: founding }, (_, shard) => [shard, { version: 0, count: founding }]));
    this.#layouts.set(node.clusterId ?? "", layouts);
    return layouts;
  }

  /** Records the layout of `cache`, and checks a merge. Returns whether the layout is new. */
  #recordLayout(life: Life, shard: ShardId, cache: CacheMachine): boolean {
    const { layoutVersion: version, splitter, merger, fence } = cache;
    const { count } = splitter;
    const name = (child: number): string => `${life.node.clusterId} ${child} ${version}`;
    if (merger.state.isRetired && !this.#retired.has(name(shard)))
      this.#retired.set(name(shard), contentsOf(cache));
    if (merger.state.isRetired) return false;
    const hasMerged = merger.state.past.at(-1)?.shardCount === count;
    const layouts = this.#layoutsOf(life, fence?.placement.foundingShards ?? 2 * count);
    if (version <= (layouts.get(shard)?.version ?? 0)) return false;
    layouts.set(shard, { version, count });
    if (!hasMerged) return true;
    layouts.set(shard + count, { version, count: 0 });
    const parent = contentsOf(cache);
    const child = this.#retired.get(name(shard + count));
    const lost =
      child === undefined
        ? ["", "it has not retired"]
        : [...child].find(([key, content]) => parent.get(key) !== content);
    if (lost !== undefined)
      this.#context.report(
        "a merge gives the parent each key of its child",
        { shard, lost, found: parent.get(lost[0] as string) },
        [life],
      );
    return true;
  }

  #checkCover(life: Life): void {
    const layouts = [...this.#layoutsOf(life)];
    const finest = Math.max(...layouts.map(([, { count }]) => count));
    for (let hash = 0; hash < finest; hash++) {
      const owners = layouts.flatMap(([shard, { count }]) => (hash % count === shard ? shard : []));
      if (owners.length === 1) continue;
      this.#context.report("every key has exactly one owner", { hash, modulo: finest, owners }, [life]);
      return;
    }
  }

  #compare(life: Life, shard: ShardId, before: PreSplitState, child: ReadonlyMap<string, string>): void {
    const changes = before.cache.changesSince(before.revision);
    if (changes === "compacted" || changes.some(({ type }) => type === "clear")) return;
    const changed = new Set(changes.map(({ key }) => key));
    const parent = contentsOf(before.cache);
    for (const key of new Set([...before.contents.keys(), ...parent.keys(), ...child.keys()])) {
      // Every shard has all libraries, and the entry of the split may also replace one.
      const isLibrary = (parent.get(key) ?? child.get(key) ?? before.contents.get(key)) === "library";
      if (changed.has(key) || isLibrary) continue;
      const holders = [parent, child].filter((half) => half.has(key)).length;
      if (holders === 1 && before.contents.has(key)) continue;
      this.#context.report("a split gives each key to one of its halves", { shard, key, holders }, [life]);
      return;
    }
  }
}
