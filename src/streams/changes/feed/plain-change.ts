/** Turns the events of the change stream into plain data, without losing a byte. */

import { Buffer, isUtf8 } from "node:buffer";
import { unreachable } from "../../../foundation/base/assert.ts";
import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import type { ChangeRecord, RedisFormRecord } from "../../../storage/shard/changes/change-record.ts";
import { isExpiringHash } from "../../../storage/store/collections/hash.ts";
import { idText } from "../../../storage/store/collections/stream-id.ts";
import { isString, type StoredValue } from "../../../storage/store/value-table.ts";
import { listKind, sortedSetKind } from "../../../storage/store/values/all-values.ts";
import type { Change, ChangeValue, DataChange } from "../change-feed.ts";
import { type RecordFilter, SHARD_WITH_LIBRARIES } from "../stream/record-filter.ts";
import type { CommitEvent, StreamEvent } from "../stream/stream-batch.ts";
import { plainMerge, plainSplit } from "./plain-split.ts";

type DataRecord = Exclude<ChangeRecord, RedisFormRecord | { readonly type: "placement" | "split" | "merge" }>;
type Convert = (binary: string) => string;

export function plainChanges(events: readonly StreamEvent[], filter: RecordFilter | null): Change[] {
  const changes: Change[] = [];
  for (const event of events) {
    if (event.type === "commit" || event.type === "snapshot") {
      const records = filter?.(event.records) ?? event.records;
      const last = records.findLast(isShown);
      const commit = event.type === "commit" ? event : null;
      for (const record of records)
        if (isShown(record)) changes.push(plainChange(record, commit, commit !== null && record === last));
        else if (record.type === "split") changes.push(plainSplit(record));
        else if (record.type === "merge") changes.push(plainMerge(record));
    } else if (event.type === "snapshot-end") changes.push({ op: event.type, shard: event.shard });
    else changes.push({ op: event.type, shard: event.shard, reason: event.reason });
  }
  return changes;
}

function isShown(record: ChangeRecord): record is DataRecord {
  if (record.type === "redis" || "placement" in record) return false;
  return record.type !== "libraries" || record.shard === SHARD_WITH_LIBRARIES;
}

/** Whether {@link asText} has met bytes that are not UTF-8. */
let isBinary = false;

function plainChange(record: DataRecord, commit: CommitEvent | null, last: boolean): DataChange {
  isBinary = false;
  const change = convert(record, commit, last, asText);
  return isBinary ? { ...convert(record, commit, last, asBase64), encoding: "base64" } : change;
}

function asText(binary: string): string {
  if (Buffer.byteLength(binary) === binary.length) return binary;
  const bytes = Buffer.from(binary, "latin1");
  isBinary ||= !isUtf8(bytes);
  return bytes.toString("utf8");
}

function asBase64(binary: string): string {
  return Buffer.from(binary, "latin1").toString("base64");
}

function convert(record: DataRecord, commit: CommitEvent | null, last: boolean, text: Convert): DataChange {
  const { shard, sequence } = record;
  const timeMs = commit?.timeMs ?? null;
  const transaction = commit?.transaction ?? null;
  if (record.type === "clear")
    return { op: "clear", database: record.database, shard, sequence, timeMs, transaction, last };
  if (record.type === "libraries")
    return { op: "libraries", sources: record.sources.map(text), shard, sequence, timeMs, transaction, last };
  const database = databaseOf(record.key);
  const key = text(database === 0 ? record.key : keyOf(record.key));
  if (record.type === "delete")
    return { op: "delete", database, key, reason: record.reason, shard, sequence, timeMs, transaction, last };
  if (record.type === "more")
    return {
      op: "more",
      database,
      key,
      ...plainValue(record.value, text),
      shard,
      sequence,
      timeMs,
      transaction,
      last,
    };
  const { version } = record;
  const expiresAtMs = record.expiresAtMs === 0 ? null : record.expiresAtMs;
  switch (record.type) {
    case "set": {
      // Spreading would take most of the time of the commonest change.
      const plain = plainValue(record.value, text);
      const { type, value } = plain;
      const change = {
        op: "set",
        database,
        key,
        type,
        value,
        version,
        expiresAtMs,
        shard,
        sequence,
        timeMs,
        transaction,
        last,
      } as DataChange;
      return "fieldExpiries" in plain ? ({ ...change, ...plain } as DataChange) : change;
    }
    case "command": {
      const commands = record.commands.map((args) => args.map(text));
      return {
        op: "command",
        database,
        key,
        commands,
        version,
        expiresAtMs,
        shard,
        sequence,
        timeMs,
        transaction,
        last,
      };
    }
    case "expire":
      return {
        op: "expire",
        database,
        key,
        version,
        expiresAtMs,
        shard,
        sequence,
        timeMs,
        transaction,
        last,
      };
    default:
      return unreachable(record);
  }
}

function plainValue(value: StoredValue, text: Convert): ChangeValue {
  if (isString(value)) return { type: "string", value: text(value.toString()) };
  if (listKind.is(value)) return { type: "list", value: [...value.inPieces()].flat().map(text) };
  if (sortedSetKind.is(value)) {
    const members: [string, string][] = [];
    value.visit(0, value.size, (name, score) =>
      members.push([text(name), String(score).replace("Infinity", "inf")]),
    );
    return { type: "zset", value: members };
  }
  if ("entries" in value) {
    const entries: [string, string[]][] = [];
    value.entries.ascend("", ({ key, fields }) => entries.push([idText(key), fields.map(text)]) > 0);
    return { type: "stream", value: entries };
  }
  const binary = [...value.inPieces()].flat();
  const flat = binary.map(text);
  if (value.shape.width === 1) return { type: "set", value: flat };
  const pair = (_: unknown, at: number) => [flat[2 * at] as string, flat[2 * at + 1] as string] as const;
  const pairs = Array.from({ length: flat.length / 2 }, pair);
  if (!isExpiringHash(value)) return { type: "hash", value: pairs };
  const fieldExpiries = pairs.flatMap(([field], at) => {
    const momentMs = value.momentOf(binary[2 * at] as string);
    return momentMs === undefined ? [] : [[field, momentMs] as const];
  });
  return { type: "hash", value: pairs, ...(fieldExpiries.length === 0 ? {} : { fieldExpiries }) };
}
