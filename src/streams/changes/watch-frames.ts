/** The bodies of WATCH frames, which two nodes exchange about a watched shard. Each begins with its operation and the watcher's number. */
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Change } from "../../storage/shard/change.ts";
import {
  type PastMerge,
  readHalvings,
  readPastMerges,
  writePastMerges,
} from "../../storage/shard/merge/merge-state.ts";
import { type PastSplit, readPastSplits, writePastSplits } from "../../storage/shard/split/split-state.ts";

/**
 * To the source: shard, prefix, and the first revision wanted (0: what comes next). Four optional flags follow: whether {@link OP_NOTE} is
 * wanted, whether the link's set of prefixes replaces the prefix, whether a replica that may be outdated should refuse, and whether values
 * are left out. The first implies the last. A source ignores the flags that it does not know.
 */
export const OP_SUBSCRIBE = 1;
/** To the source: removes a subscription or a prefix. */
export const OP_CANCEL = 2;
/** To the watcher: a {@link Change}. */
export const OP_CHANGE = 3;
/** To the watcher: a {@link SourceState}. Sent again after a replay, a split or a merge, and before a replica stops serving. */
export const OP_STARTED = 4;
/** To the watcher: an {@link EndReason}. */
export const OP_ENDED = 5;
/** To the watcher, if it wants them: a key, and what Redis tells of it although it is no change. */
export const OP_NOTE = 6;
/** To the source: a prefix for the set of this link. The response is {@link OP_PREFIX_ADDED} or {@link OP_ENDED}. */
export const OP_ADD_PREFIX = 7;
/** To the watcher. */
export const OP_PREFIX_ADDED = 8;
/** To the watcher, with the number 0: pairs of a shard and the revision up to which all its started subscriptions are complete. */
export const OP_PROGRESS = 9;

const REFUSAL_BYTES_MAX = 4_096;

/** Why a source does not serve a watch: it cannot at present, it no longer has the requested changes, or it refuses. */
export type EndReason =
  "retry" | "compacted" | { readonly code: "CREMA_NOT_ALLOWED" | "CREMA_BUSY"; readonly message: string };

export function writeEndReason(writer: ByteWriter, reason: EndReason): void {
  writer.bool(reason !== "retry");
  if (typeof reason === "string") return;
  writer.utf8(reason.message);
  writer.bool(reason.code === "CREMA_BUSY");
}

/** Throws `WireError`. */
export function readEndReason(reader: ByteReader): EndReason {
  if (!reader.bool()) return "retry";
  if (reader.remaining === 0) return "compacted";
  const message = reader.utf8(REFUSAL_BYTES_MAX);
  return { code: reader.bool() ? "CREMA_BUSY" : "CREMA_NOT_ALLOWED", message };
}

/** How far a source has told its changes, and how its shard has come to be. */
export interface SourceState {
  readonly revision: number;
  readonly splits: readonly PastSplit[];
  readonly halvings: number;
  readonly merges: readonly PastMerge[];
}

export function sourceStateOf({ revision, splitter, merger }: CacheMachine): SourceState {
  return {
    revision,
    splits: splitter.state.past,
    halvings: merger.state.halvings,
    merges: merger.state.past,
  };
}

export function writeSourceState(writer: ByteWriter, state: SourceState): void {
  const { revision, splits, halvings, merges } = state;
  writer.varint(revision);
  if (halvings > 0 || splits.length > 0) writePastSplits(writer, splits);
  if (halvings === 0) return;
  writer.varint(halvings);
  writePastMerges(writer, merges);
}

/** Throws `WireError`. */
export function readSourceState(reader: ByteReader): SourceState {
  return {
    revision: reader.varint(),
    splits: reader.remaining > 0 ? readPastSplits(reader) : [],
    halvings: reader.remaining > 0 ? readHalvings(reader) : 0,
    merges: reader.remaining > 0 ? readPastMerges(reader) : [],
  };
}

/** New types must be added at the end, because a type is encoded as its position in this list. */
const CHANGE_TYPES = ["put", "delete", "expire", "evict", "clear", "update"] as const;

export function writeChange(writer: ByteWriter, change: Change): void {
  writer.varint(change.revision);
  writer.u8(CHANGE_TYPES.indexOf(change.type));
  writer.latin1(change.key);
  writer.bool(change.value !== null);
  if (change.value !== null) writer.latin1(change.value.toString());
  writer.bool(change.event !== undefined);
  if (change.event !== undefined) writer.latin1(change.event);
}

/** Throws `WireError`. */
export function readChange(reader: ByteReader): Change {
  const revision = reader.varint();
  const type = CHANGE_TYPES[reader.u8()];
  if (type === undefined) throw new WireError("unknown kind of change", reader.offset);
  const key = reader.latin1();
  const value = reader.bool() ? reader.latin1() : null;
  const event = reader.bool() ? reader.latin1() : undefined;
  return { revision, type, key, value, event };
}
