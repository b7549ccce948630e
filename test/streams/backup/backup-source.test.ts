/** What the section of a shard holds besides keys. */

import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { LuaScripts } from "../../../src/execution/scripts/lua-scripts.ts";
import { bootNonce, clusterId, logIndex, nodeId, shardId } from "../../../src/foundation/base/ids.ts";
import { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import type { LogOp } from "../../../src/storage/shard/log-op.ts";
import { BackupSource } from "../../../src/streams/backup/backup-source.ts";
import { decodeBackupEntries } from "../../../src/streams/backup/format/backup-codec.ts";
import { decodeBackupLibraries } from "../../../src/streams/backup/format/backup-libraries.ts";
import { BackupReader } from "../../../src/streams/backup/format/backup-reader.ts";

/** Larger than a part of a snapshot, so that they need several blocks. */
const COMMENT = `-- ${"x".repeat(200_000)}`;

function library(at: number): string {
  return `#!lua name=l${at}\n${COMMENT}\nredis.register_function('f${at}', function() return ${at} end)`;
}

function sectionOf(shard: number, commands: readonly LogOp[]): { libraries: string[]; keys: string[] } {
  const machine = new CacheMachine({}, null, new LuaScripts(() => shardId(0)), SHARD_COMMANDS);
  const open = {
    type: "open-session",
    node: nodeId("00000000000000aa"),
    boot: bootNonce("00000000000000bb"),
  };
  const [session] = machine.apply(logIndex(1), 0, [
    { session: 0, sequence: 0, lowWater: 0, command: open as LogOp },
  ]);
  for (const [at, command] of commands.entries())
    machine.apply(logIndex(at + 2), 0, [
      { session: session as number, sequence: at + 1, lowWater: at + 1, command },
    ]);
  const moment = { clusterId: clusterId("00000000000000c1"), machineNowMs: 0, wallMs: 0 };
  const source = new BackupSource(shardId(shard), machine, moment);
  const reader = new BackupReader({ of: { shard }, deep: true });
  const found = { libraries: [] as string[], keys: [] as string[] };
  for (let bytes = source.next(1_000_000); bytes !== null; bytes = source.next(1_000_000)) {
    for (const { frame } of reader.push(bytes)) {
      if (frame?.type !== "block") continue;
      if (frame.holdsLibraries) found.libraries.push(...decodeBackupLibraries(frame));
      else found.keys.push(...decodeBackupEntries(frame).map(({ key }) => key));
    }
  }
  reader.finish();
  source.close();
  return found;
}

test("the first shard tells the libraries of functions, before its keys, and the others do not repeat them", () => {
  const added = [1, 2, 3, 4].map(library);
  const commands: readonly LogOp[] = [
    { type: "change-libraries", removed: [], added, replaces: false },
    {
      type: "set",
      key: "key",
      value: "value",
      ttlMs: 0,
      condition: "always",
      expectedVersion: 0,
      returnOld: false,
    },
  ];
  expect(sectionOf(0, commands)).toEqual({ libraries: added, keys: ["key"] });
  expect(sectionOf(1, commands)).toEqual({ libraries: [], keys: ["key"] });
});
