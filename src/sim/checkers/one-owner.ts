/**
 * Every key has exactly one owner, also while shards split. Two things are watched:
 *   - after every entry, the shards that the logs have made so far cover each hash value once;
 *   - a split gives each key of the parent to the parent or to the child, and adds none.
 * That each replica stores only keys which hash to it is left to `keys-on-their-shard`.
 * @see docs/decisions/0062-shard-splits.md
 */
import { type ShardId, shardOfGroup } from "../../base/ids.ts";
import type { RaftGroup } from "../../host/raft-group.ts";
import { ShardMachine } from "../../replica/shard-machine.ts";
import type { CacheMachine } from "../../shard/cache-machine.ts";
import type { Life } from "../life.ts";
import { contentsOf } from "../shard-contents.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { PerReplica } from "./per-replica.ts";

/** A replica after an entry, while its node knows of a split. */
interface Before {
  readonly cache: CacheMachine;
  readonly count: number;
  readonly revision: number;
  readonly contents: ReadonlyMap<string, string>;
}

export class OneOwner implements Checker {
  readonly name = "one-owner";
  readonly #context: CheckerContext;
  /** By cluster and shard, the highest number of shards that any replica has been one of. Shards that have never split are absent. */
  readonly #counts = new Map<string, Map<ShardId, number>>();
  readonly #before = new PerReplica<Before>();
  /** The contents of the child that the entry being applied has opened. */
  #child: ReadonlyMap<string, string> | null = null;

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  opened(life: Life, { id, machine, raft }: RaftGroup<unknown>): void {
    if (!(machine instanceof ShardMachine) || machine.splitCount === 0) return;
    this.#note(life, shardOfGroup(id), machine.splitCount);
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
    if (before?.cache === cache && before.count !== count && child !== null)
      this.#compare(life, shardOfGroup(id), before, child);
    if (count > 0 && this.#note(life, shardOfGroup(id), count)) this.#checkCover(life, cache);
    if (life.node.control.map?.split === undefined) this.#before.delete(life, id);
    else this.#before.set(life, id, { cache, count, revision: cache.revision, contents: contentsOf(cache) });
  }

  ended(life: Life): void {
    this.#before.dropLife(life);
  }

  #countsOf({ node }: Life): Map<ShardId, number> {
    const counts = this.#counts.get(node.clusterId ?? "") ?? new Map<ShardId, number>();
    this.#counts.set(node.clusterId ?? "", counts);
    return counts;
  }

  /** Returns whether it is news. */
  #note(life: Life, shard: ShardId, count: number): boolean {
    const counts = this.#countsOf(life);
    const isNews = count > (counts.get(shard) ?? 0);
    if (isNews) counts.set(shard, count);
    return isNews;
  }

  #checkCover(life: Life, { fence }: CacheMachine): void {
    const counts = this.#countsOf(life);
    const founding = fence?.placement.foundingShards ?? 1;
    const shards = new Map<number, number>(Array.from({ length: founding }, (_, shard) => [shard, founding]));
    for (const [shard, count] of counts) shards.set(shard, count);
    const finest = Math.max(...counts.values());
    for (let hash = 0; hash < finest; hash++) {
      const owners = [...shards].flatMap(([shard, count]) => (hash % count === shard ? shard : []));
      if (owners.length === 1) continue;
      this.#context.report("every key has exactly one owner", { hash, modulo: finest, owners }, [life]);
      return;
    }
  }

  #compare(life: Life, shard: ShardId, before: Before, child: ReadonlyMap<string, string>): void {
    const changes = before.cache.changesSince(before.revision);
    if (changes === "compacted" || changes.some(({ type }) => type === "clear")) return;
    const changed = new Set(changes.map(({ key }) => key));
    const parent = contentsOf(before.cache);
    for (const key of new Set([...before.contents.keys(), ...parent.keys(), ...child.keys()])) {
      if (changed.has(key) || (parent.get(key) ?? child.get(key)) === "library") continue;
      const holders = [parent, child].filter((half) => half.has(key)).length;
      if (holders === 1 && before.contents.has(key)) continue;
      this.#context.report("a split gives each key to one of its halves", { shard, key, holders }, [life]);
      return;
    }
  }
}
