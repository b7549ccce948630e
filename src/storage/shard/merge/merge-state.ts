/** What a shard remembers of merges. It is replicated state, and empty in a cluster that has never merged. */

import { type FieldReader, type FieldWriter, readList } from "../../../foundation/base/field-codec.ts";
import { HALVINGS_MAX } from "../../../foundation/sharding/layout-version.ts";
import { readPlacement, type ShardPlacement, writePlacement } from "../placement/shard-placement.ts";
import { readShardCount } from "../split/split-state.ts";

/** The limit for decoded counters. It leaves room to keep counting within the safe integers. */
const COUNTER_MAX = 2 ** 52;

/** The counters of a child, above which its parent continues. */
export interface ChildCounters {
  readonly revision: number;
  /** The child's last sequence number in the change stream. */
  readonly sequence: number;
  readonly lastSessionId: number;
}

/**
 * The roles of a shard in a merge. With `retire`, the shard is the child, and refuses all new requests. With `absorb`, it is the
 * parent, and takes over its complete copy of the child. With `salvage`, which follows a forced recovery, the parent takes over
 * whatever copy it has.
 */
export const MERGE_ROLES = ["retire", "absorb", "salvage"] as const;

export interface MergeOrder {
  readonly role: (typeof MERGE_ROLES)[number];
  /** The number of times that the cluster has halved its shards, including this time. */
  readonly halvings: number;
  /** The placement of the parent after the merge, or of the child before it. */
  readonly placement: ShardPlacement;
  readonly child: ChildCounters;
}

export interface PastMerge {
  readonly halvings: number;
  /** The number of shards after the merge. The child's shard number was the parent's plus this. */
  readonly shardCount: number;
  /** The parent's last revision before the merge. */
  readonly revision: number;
  /** The last revision of the child. */
  readonly childRevision: number;
  /** The revision at which the child had split off; null if the cluster was founded with it. */
  readonly splitRevision: number | null;
}

export interface MergeState {
  /** The number of halvings that this shard has taken part in, or that happened before it was created. */
  readonly halvings: number;
  /** The order that waits for prepared transactions to end. */
  readonly pending: MergeOrder | null;
  readonly isRetired: boolean;
  /** What the change stream adds to log indexes, so that the sequences of a key ascend from child to parent. */
  readonly sequenceOffset: number;
  /** The latest merges in which this shard was the parent, the oldest first. */
  readonly past: readonly PastMerge[];
}

export const NO_MERGES: MergeState = Object.freeze({
  halvings: 0,
  pending: null,
  isRetired: false,
  sequenceOffset: 0,
  past: [],
});

/**
 * Describes how much of a child has been copied. The copy has every key whose creation revision is at most `walkedTo` or above
 * `walkEnd`, with the value that it had at `sequence`.
 */
export interface CopyPosition {
  /** Together with `check`, this identifies a position in the child's change stream. */
  readonly sequence: number;
  readonly check: number;
  readonly walkedTo: number;
  readonly walkEnd: number;
  /** The child's revision at that position. */
  readonly revision: number;
}

export interface CopyProgress {
  /** The halving that the copy is for. */
  readonly halvings: number;
  /** The version of the cluster map in which the sender saw the merge. */
  readonly mapVersion: number;
  /** The ticket identifies the current sender. Batches with any other ticket are refused. */
  readonly ticket: number;
  /** The number of batches that this sender has added. */
  readonly batches: number;
  /** The keys of the copy are numbered above this revision, which the parent has not reached. */
  readonly baseRevision: number;
  /**
   * The position from which copying can resume. It is null if the copy is empty, or ends in the middle of a log entry or a
   * collection.
   */
  readonly position: CopyPosition | null;
}

export function readHalvings(reader: FieldReader): number {
  const halvings = reader.varint();
  return halvings <= HALVINGS_MAX ? halvings : reader.fail(`invalid number of halvings ${halvings}`);
}

function readCounter(reader: FieldReader): number {
  const counter = reader.varint();
  return counter <= COUNTER_MAX ? counter : reader.fail(`invalid counter ${counter}`);
}

export function writeMergeOrder(writer: FieldWriter, { role, halvings, placement, child }: MergeOrder): void {
  writer.u8(MERGE_ROLES.indexOf(role));
  writePlacement(writer, placement);
  for (const number of [halvings, child.revision, child.sequence, child.lastSessionId]) writer.varint(number);
}

export function readMergeOrder(reader: FieldReader): MergeOrder {
  const role = MERGE_ROLES[reader.u8()] ?? reader.fail("unknown role in a merge");
  const [placement, halvings] = [readPlacement(reader), readHalvings(reader)];
  const { shard, shardCount } = placement;
  if (role === "retire" && (shardCount % 2 !== 0 || 2 * shard < shardCount))
    reader.fail("invalid merge of a shard");
  const child = {
    revision: readCounter(reader),
    sequence: readCounter(reader),
    lastSessionId: readCounter(reader),
  };
  return { role, halvings, placement, child };
}

export function writePastMerges(writer: FieldWriter, past: readonly PastMerge[]): void {
  writer.varint(past.length);
  for (const { halvings, shardCount, revision, childRevision, splitRevision } of past) {
    for (const number of [halvings, shardCount, revision, childRevision]) writer.varint(number);
    writer.bool(splitRevision !== null);
    if (splitRevision !== null) writer.varint(splitRevision);
  }
}

export function readPastMerges(reader: FieldReader): readonly PastMerge[] {
  return readList(reader, 5, () => ({
    halvings: readHalvings(reader),
    shardCount: readShardCount(reader),
    revision: reader.varint(),
    childRevision: reader.varint(),
    splitRevision: reader.bool() ? reader.varint() : null,
  }));
}

export function writeMergeState(writer: FieldWriter, state: MergeState): void {
  writer.varint(state.halvings);
  writer.bool(state.pending !== null);
  if (state.pending !== null) writeMergeOrder(writer, state.pending);
  writer.bool(state.isRetired);
  writer.varint(state.sequenceOffset);
  writePastMerges(writer, state.past);
}

export function readMergeState(reader: FieldReader): MergeState {
  return {
    halvings: readHalvings(reader),
    pending: reader.bool() ? readMergeOrder(reader) : null,
    isRetired: reader.bool(),
    sequenceOffset: reader.varint(),
    past: readPastMerges(reader),
  };
}

export function writeCopyPosition(writer: FieldWriter, position: CopyPosition | null): void {
  writer.bool(position !== null);
  if (position === null) return;
  const { sequence, check, walkedTo, walkEnd, revision } = position;
  for (const number of [sequence, check, walkedTo, walkEnd, revision]) writer.varint(number);
}

export function readCopyPosition(reader: FieldReader): CopyPosition | null {
  if (!reader.bool()) return null;
  return {
    sequence: readCounter(reader),
    check: reader.varint(),
    walkedTo: reader.varint(),
    walkEnd: reader.varint(),
    revision: readCounter(reader),
  };
}

export function writeCopyProgress(writer: FieldWriter, progress: CopyProgress): void {
  const { halvings, mapVersion, ticket, batches, baseRevision } = progress;
  for (const number of [halvings, mapVersion, ticket, batches, baseRevision]) writer.varint(number);
  writeCopyPosition(writer, progress.position);
}

export function readCopyProgress(reader: FieldReader): CopyProgress {
  return {
    halvings: readHalvings(reader),
    mapVersion: reader.varint(),
    ticket: reader.varint(),
    batches: reader.varint(),
    baseRevision: reader.varint(),
    position: readCopyPosition(reader),
  };
}
