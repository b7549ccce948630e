/**
 * Applies records of the change stream to a copy of a shard. The copy counts machine time in milliseconds since 1970 and never
 * advances it, so keys disappear only through records. Reads pass their own time to `CacheMachine.queryAt`.
 */

import { unreachable } from "../../../foundation/base/assert.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type Entry, NEVER_MS } from "../../store/keyspace.ts";
import { collectionKindOf, kindOf } from "../../store/value-table.ts";
import { keyPositions } from "../execution/command-metadata.ts";
import { checkedCommand } from "../execution/command-table.ts";
import { ShardContext } from "../execution/shard-context.ts";
import { asPageRead } from "../execution/stream-reads.ts";
import { appendOp } from "../ops/append.ts";
import { setBitOp } from "../ops/set-bit.ts";
import { setRangeOp } from "../ops/set-range.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import { LibraryStore } from "../scripts/library-store.ts";
import type { ShardState } from "../shard-state.ts";
import { store } from "../store-value.ts";
import type { ChangeRecord, DeleteRecord, KeyState, MoreRecord } from "./change-record.ts";

type StringCommand = (shard: ShardState, key: string, args: readonly string[]) => Reply;

/** The commands in records that are log operations of their own, and not in the shard's command table. */
export const STRING_COMMANDS: ReadonlyMap<string, StringCommand> = new Map<string, StringCommand>([
  ["APPEND", (shard, key, [, , value = ""]) => appendOp.apply(shard, { type: "append", key, value }, 0)],
  [
    "SETRANGE",
    (shard, key, [, , offset, value = ""]) =>
      setRangeOp.apply(shard, { type: "set-range", key, offset: Number(offset), value }, 0),
  ],
  [
    "SETBIT",
    (shard, key, [, , offset, bit]) =>
      setBitOp.apply(shard, { type: "set-bit", key, offset: Number(offset), bit: bit === "1" ? 1 : 0 }, 0),
  ],
]);

/** Throws `CREMA_PROTOCOL` if the record does not fit the copy, which must then be discarded. */
export function applyRecord(shard: ShardState, record: ChangeRecord): void {
  switch (record.type) {
    case "set": {
      const { key, value } = record;
      // Later records change a collection in place, and the caller may keep this one.
      const entry = store(shard, key, shard.keyspace.get(key), kindOf(value).freeze(value));
      setKeyState(shard, record, entry);
      return;
    }
    case "more":
      addMembers(shard, record);
      return;
    case "command":
      for (const args of record.commands) {
        const reply = run(shard, record.key, asPageRead(args), record.atMs);
        if (reply instanceof ErrorReply) throw applyError(record, `${args[0]} failed: ${reply.text}`);
      }
      setKeyState(shard, record, existing(shard, record));
      return;
    case "expire":
      setKeyState(shard, record, existing(shard, record));
      return;
    case "delete":
      remove(shard, record);
      return;
    case "clear":
      if (record.database === null) shard.clear();
      else shard.clearDatabase(record.database);
      return;
    case "libraries":
      shard.libraries = new LibraryStore(
        record.sources.map((source) => {
          const library = shard.runner.readLibrary(source);
          if (library instanceof ErrorReply) throw applyError(record, `invalid library: ${library.text}`);
          return library;
        }),
      );
      return;
    case "placement":
      shard.place(record.placement);
      return;
    case "split":
    case "merge":
      throw applyError(record, "it concerns more than one shard");
    case "redis":
      return;
    default:
      unreachable(record);
  }
}

function setKeyState(shard: ShardState, { key, version, expiresAtMs }: KeyState, entry: Entry): void {
  if (expiresAtMs !== 0) shard.setExpiry(key, entry, expiresAtMs, expiresAtMs);
  else if (entry.hasExpiry) shard.setExpiry(key, entry, NEVER_MS);
  entry.version = version;
}

function run(shard: ShardState, key: string, given: readonly string[], atMs: number): Reply {
  const onString = STRING_COMMANDS.get(given[0] ?? "");
  if (onString !== undefined) return onString(shard, key, given);
  const spec = checkedCommand(shard.commands, { args: given });
  if (spec instanceof ErrorReply) return spec;
  const args = [...given];
  for (const at of keyPositions(spec, given)) args[at] = key;
  return spec.run(new ShardContext(shard, { args, atMs }, true));
}

function addMembers(shard: ShardState, record: MoreRecord): void {
  const { keyspace } = shard;
  const entry = existing(shard, record);
  const kind = collectionKindOf(record.value);
  keyspace.willChange(record.key, entry);
  const { value, valueBytes } = entry;
  if (!kind.is(value)) throw applyError(record, "the key holds another type");
  kind.join(value, record.value);
  shard.rebase(value);
  keyspace.changed(record.key, entry, valueBytes, entry.version);
}

function remove(shard: ShardState, { key, reason }: DeleteRecord): void {
  const entry = shard.keyspace.get(key);
  if (entry === undefined) {
    // A command can create a key and remove it again. That takes a revision, so that the key's next mark differs.
    if (shard.absences.end(key)) shard.raiseRevision(shard.revision + 1, true);
    return;
  }
  if (reason === "expired") shard.expire(key, entry);
  else if (reason === "evicted") shard.evict(key, entry, "memory");
  else shard.remove(key, entry);
}

function existing(shard: ShardState, record: ChangeRecord & { readonly key: string }): Entry {
  const entry = shard.keyspace.get(record.key);
  if (entry === undefined) throw applyError(record, "its key is missing");
  return entry;
}

function applyError({ type, shard, sequence }: ChangeRecord, why: string): CremaError {
  const message = `cannot apply the '${type}' record ${sequence} of shard ${shard}: ${why}`;
  return new CremaError("CREMA_PROTOCOL", message);
}
