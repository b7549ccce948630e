/** Decides whether a received command may take the byte path. Every check is at least as strict as the one of the general path. */

import type { ByteCommand } from "../../../execution/commands/command-spec.ts";
import { type ArgumentBytes, BYTE_REQUEST_BYTES_MAX } from "../../../foundation/base/argument-bytes.ts";
import { DATABASE_MARK_START } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { arityAllows } from "../../../storage/shard/execution/command-metadata.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";

/** Whether nothing about the connection changes how a command runs or is answered. */
export function isPlain(client: Client): boolean {
  return (
    client.transaction === null &&
    client.subscriber === null &&
    client.tracking === null &&
    client.replica === null &&
    client.replyMode === "on" &&
    !client.wantsDatabase &&
    !client.services.pause.isActive &&
    client.services.monitors.size === 0 &&
    !client.services.users.isUnconfirmed(client.user)
  );
}

/**
 * Returns the shard of the command in `args`, and prepares `args` for its encoder. Returns null if the command is invalid, may lack a
 * permission, has no key, or has keys on several shards.
 */
export function admittedShard(
  client: Client,
  shardMap: ShardMap,
  entry: CommandEntry,
  args: ArgumentBytes,
  firstKey: number,
  lastKey: number,
): ShardId | null {
  const { isUnrestricted } = client.user;
  if (!arityAllows(entry.arity, args.count)) return null;
  if (!isUnrestricted && !mayRun(client, entry)) return null;
  args.database = client.database;
  const hasOneShard = shardMap.count === 1;
  const hasText = !hasOneShard && !args.isLong;
  if (hasText) args.readText();
  let shard: ShardId | null = null;
  for (let index = firstKey; index <= lastKey; index++) {
    const start = args.starts[index] as number;
    const length = args.lengths[index] as number;
    if (length === 0 || length > BYTE_REQUEST_BYTES_MAX || args.bytes[start] === DATABASE_MARK_START)
      return null;
    // This demands the most access that a read or a write can need.
    if (!isUnrestricted && !client.user.mayUse(args.stringAt(index), entry.writes ? "read-write" : "read"))
      return null;
    const at = start - args.textStart;
    let own = shardMap.first;
    if (hasText) own = shardMap.shardOfKeyIn(args.text, at, at + length);
    else if (!hasOneShard) own = shardMap.shardOfKeyIn(args.stringAt(index), 0, length);
    if (shard !== null && own !== shard) return null;
    shard = own;
  }
  return shard;
}

export function mayRun(client: Client, { name }: CommandEntry): boolean {
  return (
    client.user.isUnrestricted || (client.user !== client.services.users.nobody && client.user.mayRun(name))
  );
}

/** Returns the position of the last key of the command in `args`, or 0 if its byte encoding does not apply. */
export function lastKeyOf({ services }: Client, command: ByteCommand, { count }: ArgumentBytes): number {
  if (command.needsPlainLists === true && services.settings.encodings.compressDepth !== 0) return 0;
  return command.hasOnlyKeys === true ? count - 1 : Math.min(1, count - 1);
}
