/**
 * `crema backup`: the whole cluster into a file, while it serves. `crema backup verify`: what is in such a file, or in a
 * location of automatic backups. `crema backup list` and `crema backup now` concern only those.
 */
import { stat } from "node:fs/promises";
import {
  type CommandArguments,
  type CommandContext,
  JSON_FLAG,
  type OperatorCommand,
} from "../operator/command.ts";
import { counted } from "../sim/figures.ts";
import { coloursFor } from "../terminal/colours.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";
import { UsageError } from "../usage-error.ts";
import type { BackupSummary } from "./backup-file.ts";
import { isStandardOutput, openTarget } from "./backup-target.ts";
import { type BackupKeys, KEY_FILE_FLAG, keysOf } from "./key-file.ts";
import { TransferScreen } from "./transfer-screen.ts";
import { bytesText, totalText } from "./transfer-view.ts";

export const backupCommand: OperatorCommand = {
  name: "backup",
  usage: "[action] [source]",
  meaning: "back up all keys to a file through any node; the actions are verify, list and now",
  flags: [
    { name: "out", meaning: "where to write the backup; - for standard output", placeholder: "file" },
    KEY_FILE_FLAG,
    { name: "force", meaning: "replace an existing file", placeholder: null },
    {
      name: "from",
      meaning: "with list or verify: s3://bucket/prefix or a directory, as [source]",
      placeholder: "location",
    },
    {
      name: "endpoint",
      meaning: "URL of an S3 server other than AWS; also CREMA_BACKUP_ENDPOINT",
      placeholder: "url",
    },
    {
      name: "take-over",
      meaning: "with now: replace the history of another, stopped cluster",
      placeholder: null,
    },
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
    ["$0 backup list s3://backups/shop", "show the generations, times and sizes of automatic backups"],
    ["$0 backup verify s3://backups/shop", "read and replay all automatic backups"],
    ["$0 backup now", "write a full backup to the cluster's --backup-to"],
  ],
  async run(given, context) {
    const { action, source = given.flags.from } = given.positional;
    const refuse = (...flags: string[]): void => {
      if (flags.some((flag) => given.flags[flag] !== undefined))
        throw new UsageError(`backup ${action ?? "--out"} does not accept --${flags.join(" or --")}`);
    };
    if (action !== undefined && !["verify", "list", "now"].includes(action))
      throw new UsageError(`unexpected argument '${action}' after backup`);
    if (action !== "now") refuse("take-over");
    if (action === undefined || action === "now") refuse("from", "endpoint");
    if (action === undefined) return await backup(given, context);
    refuse("out", "force");
    if (action === "now") {
      refuse("key-file");
      if (source !== undefined) throw new UsageError(`unexpected argument '${source}' after backup now`);
      return await backUpNow(given, context);
    }
    if (source === undefined)
      throw new UsageError(`backup ${action} needs a ${action === "list" ? "location" : "file or location"}`);
    if (source !== (given.flags.from ?? source)) throw new UsageError("give the location only once");
    if (action === "verify" && given.flags.from === undefined && !(await isLocation(source))) {
      refuse("endpoint");
      return await verifyFile(source, given, context);
    }
    const { inspectLocation } = await import("./inspect-location.ts");
    return await inspectLocation(source, action === "verify", given, context);
  },
};

/** A path that cannot be examined counts as a file, whose reader reports the error. */
async function isLocation(source: string): Promise<boolean> {
  return source.startsWith("s3://") || (await stat(source).catch(() => null))?.isDirectory() === true;
}

async function backUpNow({ flags }: CommandArguments, { cluster, stdout }: CommandContext): Promise<number> {
  const screen = new ProgressScreen(stdout, flags.json !== undefined);
  const startedAtMs = performance.now();
  const elapsedMs = (): number => Math.round(performance.now() - startedAtMs);
  const elapsed = (): string => `${(elapsedMs() / 1_000).toFixed(1)} s`;
  const text = (): string => `backing up: ${elapsed()}`;
  screen.follow({ text, lines: () => [text()] });
  const { clusterId } = await cluster.backUpNow(flags["take-over"] !== undefined).finally(() => screen.end());
  if (flags.json !== undefined)
    screen.document(JSON.stringify({ clusterId, elapsedMs: elapsedMs() }, null, 2));
  screen.print([`completed a full backup of cluster ${clusterId} in ${elapsed()}`]);
  return 0;
}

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
    const { BackupRun } = await import("./take-backup.ts");
    const run = new BackupRun(cluster, contents, file, (reason) => screen.print(`starting again: ${reason}`));
    const progress = () => ({
      doing: "backing up",
      shards: contents.shardCount,
      shardsDone: run.shardsDone,
      keys: run.keys,
      keysExpected: contents.keys,
      bytes: file.length,
      elapsedMs: elapsedMs(),
    });
    const totals = await screen.during(progress, () => run.run());
    const fileBytes = file.length;
    if (json !== undefined) {
      screen.document({
        file: out,
        clusterId: contents.clusterId,
        ...totals,
        fileBytes,
        encrypted: keys !== null,
        consistent: true,
        includesUsers: contents.cut.readsSettings,
        elapsedMs: Math.round(elapsedMs()),
      });
    }
    const done = totalText(totals.keys, totals.bytes, elapsedMs());
    screen.print(
      `${counted(totals.shards, "shard")}, ${done}: wrote ${bytesText(fileBytes)} to ${out}${encryptedText(keys !== null)}`,
    );
    if (!contents.cut.readsSettings)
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
  const { json } = given.flags;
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
