/** Queries by which cross-shard execution reads a shard that has no replica on its node. They do not wait for key locks. */

import { readKey, readKeys, readList, writeKey, writeKeys } from "../../../foundation/base/field-codec.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { isString } from "../../store/value-table.ts";
import { copyOfKey, packCopy } from "../cross-shard/key-copy.ts";
import { createScratch, loadCopy } from "../cross-shard/scratch.ts";
import { runTriedCall } from "../cross-shard/tried-call.ts";
import { carryInvocation, readCall, writeArguments } from "../execution/command-codec.ts";
import type { CommandInvocation } from "../execution/shard-context.ts";
import type { QuerySpec } from "../query-spec.ts";
import { type Reply, replyBytes } from "../reply.ts";
import { type OfDatabaseQuery, ofDatabaseQuery } from "./of-database.ts";

/** A reply ends with the first copy beyond this size. */
const COPIES_BYTES_MAX = 4 * 1024 * 1024;
/** The longest string that `copy-small-keys` copies. Longer ones are mostly read and written in parts. */
const SMALL_STRING_BYTES_MAX = 256 * 1024;

/** Reply: a packed `KeyCopy` for each of the first keys, at least one. Needs `STORED_SINCE.crossShardExecution`. */
export interface CopyKeysQuery {
  readonly type: "copy-keys";
  readonly keys: readonly string[];
  /** Larger collections are omitted. */
  readonly bytesMax: number;
}

/** As {@link CopyKeysQuery}, but long strings are omitted too. Needs `STORED_SINCE.longStrings`. */
export interface CopySmallKeysQuery extends Omit<CopyKeysQuery, "type"> {
  readonly type: "copy-small-keys";
}

export const copyKeysQuery: QuerySpec<CopyKeysQuery> = copyingSpec("copy-keys", 112, VALUE_BYTES_MAX);
export const copySmallKeysQuery: QuerySpec<CopySmallKeysQuery> = copyingSpec(
  "copy-small-keys",
  180,
  SMALL_STRING_BYTES_MAX,
);

function copyingSpec<Type extends string>(
  type: Type,
  tag: number,
  stringBytesMax: number,
): QuerySpec<Omit<CopyKeysQuery, "type"> & { readonly type: Type }> {
  return {
    type,
    tag,
    uses: false,
    ignoresKeyLocks: true,
    write(writer, { keys, bytesMax }) {
      writeKeys(writer, keys);
      writer.varint(bytesMax);
    },
    read: (reader) => ({ type, keys: readKeys(reader), bytesMax: reader.varint() }),
    carry({ keys }, payload) {
      for (const key of keys) payload.key(key);
    },
    answer({ shard }, { keys, bytesMax }, nowMs) {
      const copies: Reply[] = [];
      let bytes = 0;
      for (const key of keys) {
        if (bytes > COPIES_BYTES_MAX) break;
        const copy = packCopy(
          copyOfKey(shard, key, nowMs),
          Math.min(bytesMax, VALUE_BYTES_MAX),
          stringBytesMax,
        );
        copies.push(copy);
        bytes += replyBytes(copy);
      }
      return copies;
    },
  };
}

export interface SeededCall {
  readonly call: CommandInvocation;
  readonly seed: number;
}

/**
 * Runs `calls` on a copy of `key`, and changes nothing. Reply: [version of the key, reply of the last call, its steps, 1 if the key would
 * still exist]. Needs `STORED_SINCE.crossShardExecution`.
 */
export interface TryCallsQuery {
  readonly type: "try-calls";
  readonly key: string;
  readonly calls: readonly SeededCall[];
}

export const tryCallsQuery: QuerySpec<TryCallsQuery> = {
  type: "try-calls",
  tag: 113,
  uses: true,
  ignoresKeyLocks: true,
  write(writer, { key, calls }) {
    writeKey(writer, key);
    writer.varint(calls.length);
    for (const { call, seed } of calls) {
      writeArguments(writer, call);
      writer.varint(seed);
    }
  },
  read: (reader) => ({
    type: "try-calls",
    key: readKey(reader),
    calls: readList(reader, 3, () => ({ call: readCall(reader), seed: reader.varint() })),
  }),
  carry({ key, calls }, payload, commands) {
    payload.key(key);
    for (const { call } of calls) carryInvocation(call.args, payload, commands);
  },
  answer({ shard }, { key, calls }, nowMs) {
    const copy = copyOfKey(shard, key, nowMs);
    // The query carries no cluster version, so it runs with the version that introduced it for this value type.
    const version = isString(copy.value) ? STORED_SINCE.longStrings : STORED_SINCE.crossShardExecution;
    const scratch = createScratch(shard, copy.copiedAtMs, version);
    loadCopy(scratch, key, copy);
    let reply: Reply = null;
    let stepsBefore = 0;
    for (const { call, seed } of calls) {
      stepsBefore = scratch.entryMeter.steps;
      scratch.fixSeed(seed);
      reply = runTriedCall(scratch, key, call);
    }
    return [copy.version, reply, scratch.entryMeter.steps - stepsBefore, scratch.keyspace.has(key) ? 1 : 0];
  },
};

/** Runs `query` for the transaction that holds the whole shard. Needs `STORED_SINCE.crossShardExecution`. */
export interface HeldListingQuery {
  readonly type: "held-listing";
  readonly query: OfDatabaseQuery;
}

export const heldListingQuery: QuerySpec<HeldListingQuery> = {
  type: "held-listing",
  tag: 114,
  uses: false,
  ignoresKeyLocks: true,
  write: (writer, { query }) => ofDatabaseQuery.write(writer, query),
  read: (reader) => ({ type: "held-listing", query: ofDatabaseQuery.read(reader) }),
  carry: () => {},
  // No expiry can be committed while the shard is held, so the query is answered at machine time.
  answer: (asked, { query }) => ofDatabaseQuery.answer(asked, query, null),
};
