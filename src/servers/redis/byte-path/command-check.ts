/** Decides whether a received command may take the byte path. Every check is at least as strict as the one of the general path. */
import type { ByteCommand } from "../../../execution/commands/command-spec.ts";
import type { ArgumentBytes } from "../../../foundation/base/argument-bytes.ts";
import { CLUSTER_VERSION_MIN } from "../../../foundation/base/cluster-version.ts";
import { DATABASE_MARK_START } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { listFor } from "../../../foundation/base/short-list.ts";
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
    client.order === "shard" &&
    !client.services.pause.isActive &&
    client.services.monitors.size === 0
  );
}

/**
 * Returns the shard of the command in `args`, and prepares `args` for its encoder. Returns null if the command is invalid, may lack a
 * permission, or has keys on several shards.
 */
export function admittedShard(
  client: Client,
  entry: CommandEntry,
  command: ByteCommand,
  args: ArgumentBytes,
): ShardId | null {
  const { shardApi, settings } = client.services;
  const { isUnrestricted } = client.user;
  if (!arityAllows(entry.arity, args.count) || args.count < 2) return null;
  if (entry.since > CLUSTER_VERSION_MIN && !shardApi.allows(entry.since)) return null;
  if (command.needsPlainLists === true && settings.encodings.compressDepth !== 0) return null;
  if (!isUnrestricted && !mayRun(client, entry)) return null;
  args.readText();
  args.database = client.database;
  const { shardMap } = shardApi;
  let shard: ShardId | null = null;
  for (let index = command.hasOnlyKeys === true ? args.count - 1 : 1; index > 0; index--) {
    const start = args.starts[index] as number;
    const length = args.lengths[index] as number;
    if (length === 0 || args.bytes[start] === DATABASE_MARK_START) return null;
    // This demands the most access that a read or a write can need.
    if (!isUnrestricted && !client.user.mayUse(args.stringAt(index), entry.writes ? "read-write" : "read"))
      return null;
    const own = shardMap.shardOfKeyIn(args.text, start - args.textStart, start - args.textStart + length);
    if (shard !== null && own !== shard) return null;
    shard = own;
  }
  return shard;
}

export function mayRun(client: Client, { name }: CommandEntry): boolean {
  return client.user.isUnrestricted || (client.isAuthenticated && client.user.mayRun(name));
}

/** Returns the FNV-1a hash of each key, as a small integer. A collision only makes a request wait or take a slower way. */
export function keyHashesOf(
  command: ByteCommand,
  { bytes, starts, lengths, count }: ArgumentBytes,
): number[] {
  const hashes = command.hasOnlyKeys === true ? listFor<number>(count - 1) : [0];
  for (let index = command.hasOnlyKeys === true ? count - 1 : 1; index > 0; index--) {
    const start = starts[index] as number;
    const end = start + (lengths[index] as number);
    let hash = 0x811c9dc5 | 0;
    for (let at = start; at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
    hashes[index - 1] = hash >> 2;
  }
  return hashes;
}
