/**
 * Replicas that have applied the same entries hold the same state: keys, values, expiries, sessions and stored answers,
 * or, in the system group, the cluster map. A fingerprint costs a walk over all keys, so it is taken now and then while a
 * run goes on, whenever a snapshot was installed, and everywhere at the end.
 * @see Raft Figure 3, State Machine Safety; src/storage/shard/snapshot/state-digest.ts
 */

import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { Entry } from "../../consensus/raft/entry.ts";
import { SystemMachine } from "../../fleet/cluster/system-machine.ts";
import type { GroupId } from "../../foundation/base/ids.ts";
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { textChecksum } from "../checksum.ts";
import { hasBadMemory, holdsFlippedBit } from "../flipped-bit.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { IndexTail } from "./index-tail.ts";
import { PerGroup } from "./per-replica.ts";

export interface ReplicasEqualOptions {
  /** Fingerprints are taken at every so-manieth index. Default 32. */
  readonly everyIndexes?: number;
}

interface Sample {
  readonly digest: string;
  /** The life in which it was taken first. */
  readonly by: string;
}

interface History {
  readonly samples: IndexTail<Sample>;
  /** By index: the last index up to there whose entry went through the machine; that of a snapshot must agree. */
  readonly machineIndexes: IndexTail<number>;
}

export class ReplicasEqual implements Checker {
  readonly name = "replicas-equal";
  readonly #context: CheckerContext;
  readonly #everyIndexes: number;
  readonly #histories = new PerGroup<History>(() => ({
    samples: new IndexTail(),
    machineIndexes: new IndexTail(),
  }));

  constructor(context: CheckerContext, options: ReplicasEqualOptions = {}) {
    this.#context = context;
    this.#everyIndexes = options.everyIndexes ?? 32;
  }

  /** A child begins with the state of its parent's split entry. */
  opened(life: Life, group: RaftGroup<unknown>): void {
    const { applied } = group.raft;
    const history = this.#histories.of(life, group);
    if ((group.machine.splitCount ?? 0) === 0) return;
    if (history.machineIndexes.last < 1) history.machineIndexes.set(applied, applied);
    this.#sample(life, group, history, applied);
  }

  rebuilt(life: Life, group: RaftGroup<unknown>): void {
    this.#sample(life, group, this.#histories.of(life, group), group.raft.applied);
  }

  applied(life: Life, group: RaftGroup<unknown>, entry: Entry): void {
    const { index } = entry;
    const history = this.#histories.of(life, group);
    const { machineIndexes, samples } = history;
    if (index > machineIndexes.last) {
      const last = entry.kind === "data" ? index : (machineIndexes.get(index - 1) ?? 0);
      machineIndexes.set(index, last);
    }
    if (index % this.#everyIndexes === 0 || samples.get(index) !== undefined) {
      this.#sample(life, group, history, index);
    }
  }

  installed(life: Life, group: RaftGroup<unknown>): void {
    const index = group.raft.applied;
    const history = this.#histories.of(life, group);
    const expected = history.machineIndexes.get(index);
    if (group.machine instanceof ShardMachine && expected !== undefined) {
      const { appliedIndex } = group.machine.cache;
      if (appliedIndex !== expected) {
        const found = { group: group.id, snapshotIndex: index, machineIndex: appliedIndex, expected };
        this.#context.report("a snapshot holds what its index says", found, [life]);
      }
    }
    this.#sample(life, group, history, index);
  }

  /** For the end of a run, when nothing moves any more: compares all replicas that have applied equally much. */
  compareAll(lives: readonly Life[]): void {
    for (const life of lives) {
      for (const group of life.node.groups.groups()) {
        if (group.raft.applied > 0) {
          this.#sample(life, group, this.#histories.of(life, group), group.raft.applied);
        }
      }
    }
  }

  #sample(life: Life, group: RaftGroup<unknown>, { samples }: History, index: number): void {
    const { machine } = group;
    if (hasBadMemory(life.node) && machine instanceof ShardMachine && holdsFlippedBit(machine.cache)) return;
    const digest = digestOf(group);
    if (digest === null) return;
    const known = samples.get(index);
    if (known === undefined) samples.set(index, { digest, by: life.name });
    else if (known.digest !== digest) this.#differs(life, group.id, index, known, digest);
  }

  #differs(life: Life, group: GroupId, index: number, known: Sample, digest: string): void {
    const found = { group, index, digests: [known.digest, digest], comparedWith: known.by };
    this.#context.report("replicas that applied the same entries hold the same state", found, [life]);
  }
}

/** For runs in which a forced recovery gives one index to different entries. */
export class ReplicasEqualAtEnd extends ReplicasEqual {
  override opened(): void {}
  override rebuilt(): void {}
  override applied(): void {}
  override installed(): void {}
}

/** null for a machine that this checker knows nothing about. */
function digestOf({ machine }: RaftGroup<unknown>): string | null {
  if (machine instanceof ShardMachine) return machine.cache.digest();
  if (!(machine instanceof SystemMachine)) return null;
  const { map } = machine;
  if (map === null) return "no map";
  // A decoded map has its optional fields in another order than a computed one.
  const sorted = (value: object) => Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1));
  const fields = sorted({ ...map, members: map.members.map(sorted), split: sorted(map.split ?? {}) });
  return `map ${map.version} ${textChecksum(JSON.stringify(fields))}`;
}
