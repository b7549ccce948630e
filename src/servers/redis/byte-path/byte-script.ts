/**
 * EVALSHA on the byte path. The shard must have the script, and its source must show that it uses only its declared keys. It is then ordered
 * like any write of those keys. Other scripts may have to run again on several shards, which only the general path can arrange.
 */

import type { ArgumentBytes, SpanWriter } from "../../../foundation/base/argument-bytes.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { encodeRunScript } from "../../../storage/shard/ops/scripts.ts";
import type { Client } from "../client.ts";
import type { CommandEntry } from "../command-table.ts";
import { FIRST_KEY, runOptionsOf } from "../scripts/script-orders.ts";
import { admittedShard } from "./command-check.ts";

export interface ByteScript {
  readonly client: Client;
  readonly args: ArgumentBytes;
  readonly shard: ShardId;
  /** The position of the last declared key. */
  readonly lastKey: number;
}

/** Checks the EVALSHA in `args`. Returns null if it needs the general path. */
export function scanScript(
  client: Client,
  shardMap: ShardMap,
  entry: CommandEntry,
  args: ArgumentBytes,
): ByteScript | null {
  const { scripts } = client.services;
  if (args.count <= FIRST_KEY || client.hasMessagesInFlight) return null;
  const name = args.nameAt(1);
  const lastKey = FIRST_KEY + args.positiveAt(2) - 1;
  if (lastKey >= args.count || !scripts.usesOnlyDeclaredKeys(name, true)) return null;
  const shard = admittedShard(client, shardMap, entry, args, FIRST_KEY, lastKey);
  if (shard === null || scripts.textFor(name, shard) !== null || scripts.namesPublish(name, true))
    return null;
  return { client, args, shard, lastKey };
}

export function encodeScript({ client, args, shard, lastKey }: ByteScript, to: SpanWriter): true {
  encodeRunScript(
    to,
    args,
    FIRST_KEY,
    lastKey,
    runOptionsOf(client, client.shardApi, shard, client.database, true),
  );
  return true;
}
