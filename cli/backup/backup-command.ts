/**
 * `crema backup`: the whole cluster into a file, while it serves. `crema backup verify`: what is in such a file.
 */
import {
  type CommandArguments,
  type CommandContext,
  JSON_FLAG,
  type OperatorCommand,
} from "../operator/command.ts";
import { counted } from "../sim/figures.ts";
import { coloursFor } from "../terminal/colours.ts";
import { UsageError } from "../usage-error.ts";
import type { BackupSummary } from "./backup-file.ts";
import { isStandardOutput, openTarget } from "./backup-target.ts";
import { type BackupKeys, KEY_FILE_FLAG, keysOf } from "./key-file.ts";
import { TransferScreen } from "./transfer-screen.ts";
import { bytesText, totalText } from "./transfer-view.ts";

export const backupCommand: OperatorCommand = {
  name: "backup",
  usage: "[verify] [file]",
  meaning: "back up all keys to a file through any node; 'backup verify <file>' checks a backup",
  flags: [
    { name: "out", meaning: "where to write the backup; - for standard output", placeholder: "file" },
    KEY_FILE_FLAG,
    { name: "force", meaning: "replace an existing file", placeholder: null },
    JSON_FLAG,
  ],
  examples: [
    ["$0 backup --out monday.crema", "take one consistent cut of the cluster, with checksums"],
    [
      "$0 backup --out monday.crema --key-file backup.key",
      "encrypt the backup; 'crema secret > backup.key' generates a key",
    ],
    ["$0 backup --out - | aws s3 cp - s3://backups/monday.crema", "stream the backup without a local file"],
    ["$0 backup verify monday.crema", "verify a backup and show its contents"],
  ],
  async run(given, context) {
    const { verify, file } = given.positional;
    if (verify === undefined) return await backup(given, context);
    if (verify !== "verify") throw new UsageError(`unexpected argument '${verify}' after backup`);
    if (file === undefined) throw new UsageError("backup verify needs a file");
    return await verifyFile(file, given, context);
  },
};

async function backup(
  given: CommandArguments,
  { cluster, colours, stdout }: CommandContext,
): Promise<number> {
  const { out, force, json } = given.flags;
  if (out === undefined) throw new UsageError("backup needs --out file");
  // What is said must not stand between what is backed up.
  const [told, inColours] = isStandardOutput(out)
    ? [process.stderr, coloursFor(process.stderr)]
    : [stdout, colours];
  const screen = new TransferScreen(told, inColours, json !== undefined);
  const startedAtMs = performance.now();
  const elapsedMs = (): number => performance.now() - startedAtMs;
  const keys = await keysOf(given);
  const { EncryptingSink } = await import("./encrypting-sink.ts");
  const target = await openTarget(out, force !== undefined);
  const file = keys === null ? target : new EncryptingSink(target, keys);
  try {
    const contents = await cluster.contents();
    const { BackupRun, reasonOf } = await import("./take-backup.ts");
    const { cut } = contents;
    const run =
      cut === undefined
        ? new BackupRun(cluster, contents, file, (shard, error) =>
            screen.print(`retrying shard ${shard}: ${reasonOf(error)}`),
          )
        : new (await import("./take-cut.ts")).CutRun(cluster, contents, file, (error) =>
            screen.print(`starting again: ${reasonOf(error)}`),
          );
    const progress = () => ({
      doing: "backing up",
      shards: contents.shardCount,
      shardsDone: run.shardsDone,
      keys: run.keys,
      keysExpected: contents.keys,
      bytes: file.length,
      elapsedMs: elapsedMs(),
    });
    const totals = await screen.during(progress, () => run.run(Date.now()));
    const fileBytes = file.length;
    if (json !== undefined) {
      screen.document({
        file: out,
        clusterId: contents.clusterId,
        ...totals,
        fileBytes,
        encrypted: keys !== null,
        consistent: cut !== undefined,
        includesUsers: cut?.readsSettings === true,
        elapsedMs: Math.round(elapsedMs()),
      });
    }
    const done = totalText(totals.keys, totals.bytes, elapsedMs());
    screen.print(
      `${counted(totals.shards, "shard")}, ${done}: wrote ${bytesText(fileBytes)} to ${out}${encryptedText(keys !== null)}`,
    );
    if (cut === undefined)
      screen.print(
        "this cluster is below version 3: the backup is not one consistent cut, and lacks eventual keyspaces",
      );
    else if (!cut.readsSettings)
      screen.print("cluster users and settings are not included: that needs +acl|list and +config|get");
    return 0;
  } finally {
    await file.close();
  }
}

async function verifyFile(
  path: string,
  given: CommandArguments,
  { colours, stdout }: CommandContext,
): Promise<number> {
  const { out, force, json } = given.flags;
  if (out !== undefined || force !== undefined)
    throw new UsageError("backup verify does not accept --out or --force");
  const screen = new TransferScreen(stdout, colours, json !== undefined);
  const summary = await checkFile(path, await keysOf(given), screen);
  const { header, fileBytes, hasSettings: _, ...counts } = summary;
  const createdAt = new Date(header.createdAtMs).toISOString();
  if (json !== undefined)
    screen.document({
      file: path,
      clusterId: header.clusterId,
      createdAt,
      ...counts,
      fileBytes,
    });
  screen.print(`${path} is valid: ${summaryText(summary)}`);
  screen.print(
    `cluster ${header.clusterId}, ${counted(header.shardCount, "shard")}, created ${createdAt}${encryptedText(summary.encrypted)}`,
  );
  return 0;
}

/** Reads all of `path`, showing how far it is; throws `CommandFailed` unless everything in it is as it was written. */
export async function checkFile(
  path: string,
  keys: BackupKeys | null,
  screen: TransferScreen,
): Promise<BackupSummary> {
  const { readBackupFile } = await import("./backup-file.ts");
  const startedAtMs = performance.now();
  const seen = { shards: 1, shardsDone: 0, keys: 0, bytes: 0 };
  const progress = () => {
    const elapsedMs = performance.now() - startedAtMs;
    return { doing: "checking", keysExpected: 0, elapsedMs, ...seen };
  };
  return await screen.during(progress, () =>
    readBackupFile(path, keys, true, ({ frame, bytes, header }) => {
      seen.bytes += bytes.length;
      if (header !== null) seen.shards = header.shardCount;
      if (frame?.type === "block") seen.keys += frame.entries;
      if (frame?.type === "shard-end") seen.shardsDone++;
    }),
  );
}

function encryptedText(encrypted: boolean): string {
  return encrypted ? ", encrypted" : "";
}

/** `12 keys (3 kB) in 2 blocks, 1 kB packed`. */
export function summaryText({ keys, bytes, blocks, fileBytes }: BackupSummary): string {
  return `${counted(keys, "key")} (${bytesText(bytes)}) in ${counted(blocks, "block")}, ${bytesText(fileBytes)} compressed`;
}
