/**
 * `crema restore`: the keys of a backup into a cluster of any size, once the whole file has proved to be in order.
 */
import { stat } from "node:fs/promises";
import { parseZonedTime } from "../../src/foundation/base/zoned-time.ts";
import { CommandFailed } from "../command-failed.ts";
import { type CommandArguments, JSON_FLAG, type OperatorCommand } from "../operator/command.ts";
import { counted, countText } from "../sim/figures.ts";
import { UsageError } from "../usage-error.ts";
import { checkFile } from "./backup-command.ts";
import { isStandardInput } from "./backup-target.ts";
import { KEY_FILE_FLAG, keysOf } from "./key-file.ts";
import type { RestoreRun } from "./put-back.ts";
import { TransferScreen } from "./transfer-screen.ts";
import { paceText } from "./transfer-view.ts";

export const restoreCommand: OperatorCommand = {
  name: "restore",
  usage: "[file]",
  meaning: "restore a backup into a cluster of any size",
  flags: [
    { name: "in", meaning: "the backup to read, as [file]; - for standard input", placeholder: "file" },
    {
      name: "from",
      meaning: "restore from the automatic backups in s3://bucket/prefix or a directory",
      placeholder: "location",
    },
    {
      name: "at",
      meaning: "with --from: the moment to restore, such as 2030-01-31T09:15:00Z",
      placeholder: "time",
    },
    {
      name: "endpoint",
      meaning: "URL of an S3 server other than AWS; also CREMA_BACKUP_ENDPOINT",
      placeholder: "url",
    },
    KEY_FILE_FLAG,
    { name: "merge", meaning: "restore into a cluster that already holds keys", placeholder: null },
    {
      name: "existing",
      meaning: "with --merge: skip or overwrite existing keys [default: skip]",
      placeholder: "what",
    },
    {
      name: "keep-ttl",
      meaning: "resume TTLs as if no time had passed since the backup",
      placeholder: null,
    },
    {
      name: "users",
      meaning: "cluster users and settings: others (all but your own user), all or none [default: others]",
      placeholder: "which",
    },
    {
      name: "partial",
      meaning: "accept that not all keys fit; without a backup: let a waiting restore or refill continue",
      placeholder: null,
    },
    JSON_FLAG,
  ],
  examples: [
    ["$0 restore --in monday.crema", "restore into an empty cluster"],
    ["aws s3 cp s3://backups/monday.crema - | $0 restore -", "stream the backup without a local file"],
    ["$0 restore --in monday.crema --merge --existing overwrite", "overwrite newer values"],
    ["$0 restore --from s3://backups/crema --at 2030-01-31T09:15:00Z", "restore the state of that moment"],
  ],
  async run(given, { cluster, colours, stdout }) {
    const { json, partial } = given.flags;
    const screen = new TransferScreen(stdout, colours, json !== undefined);
    if (
      partial !== undefined &&
      (given.flags.in ?? given.flags.from ?? given.flags.at ?? given.positional.file) === undefined
    ) {
      const { accepted } = await cluster.post<{ accepted: boolean }>("/backup/partial", {});
      if (!accepted)
        throw new CommandFailed("no restore or refill is waiting; name a backup with --in or --from");
      if (json !== undefined) screen.document({ accepted });
      screen.print("the cluster continues with the keys that it can load; its log reports the others");
      return 0;
    }
    const path = sourceOf(given);
    const existing = existingOf(given);
    const users = usersOf(given);
    const atMs = momentOf(given);
    const keys = await keysOf(given);
    const startedAtMs = performance.now();
    // What comes through a pipe can be read once: then each part is checked before it is restored, not all of them.
    const endpoint = given.flags.endpoint ?? process.env.CREMA_BACKUP_ENDPOINT ?? "";
    const archived =
      given.flags.from === undefined
        ? null
        : await (await import("./archived-backup.ts")).openArchivedBackup(path, endpoint, keys, atMs);
    for (const damage of archived?.damages ?? [])
      process.stderr.write(`crema: ${damage}; using the last complete state before it\n`);
    const summary = archived === null && (await isFile(path)) ? await checkFile(path, keys, screen) : null;
    const contents = await cluster.contents();
    if (contents.keys > 0 && given.flags.merge === undefined) {
      throw new CommandFailed(
        `the cluster already holds ${counted(contents.keys, "key")}. Nothing was written; ` +
          "use --merge to restore anyway, and --existing to skip or overwrite existing keys",
      );
    }
    if ((summary ?? archived)?.hasSettings && users !== "none" && !contents.cut.writesSettings)
      throw new CommandFailed(
        "the backup holds cluster users or settings, which need +acl|setuser and +config|set. " +
          "Nothing was written; use --users none to restore only the data",
      );
    const { RestoreRun, stoppedText } = await import("./put-back.ts");
    const run = new RestoreRun(cluster, {
      clusterId: contents.clusterId,
      existing,
      keepTtl: given.flags["keep-ttl"] !== undefined,
      unchecked: summary === null,
      keys: archived === null ? keys : null,
      users,
    });
    const restoringAtMs = performance.now();
    const progress = () => ({
      doing: "restoring",
      shards: run.shards,
      // A shard is read ahead of the answers to its last blocks: the bar is full when the last answer came.
      shardsDone: run.keys === summary?.keys ? run.shardsDone : Math.min(run.shardsDone, run.shards - 1),
      keys: run.keys,
      keysExpected: summary?.keys ?? 0,
      bytes: run.bytes,
      elapsedMs: performance.now() - restoringAtMs,
    });
    try {
      await screen.during(progress, () => run.run(path, archived?.bytes));
    } catch (error) {
      if (!(error instanceof CommandFailed && run.hasBegun)) throw error;
      throw new CommandFailed(stoppedText(error, run, summary?.keys ?? null), { cause: error });
    }
    for (const refusal of run.refusedRules) process.stderr.write(`crema: ${refusal}\n`);
    if (run.loss !== null && partial === undefined)
      throw new CommandFailed(
        `the restore is incomplete: ${run.loss}. Add capacity and run it again with --merge, or accept that with --partial`,
      );
    if (run.loss !== null) screen.print(`the restore is partial: ${run.loss}`);
    const { written, skipped, expired, libraries } = run;
    const elapsedMs = Math.round(performance.now() - startedAtMs);
    if (json !== undefined)
      screen.document({
        file: path,
        clusterId: contents.clusterId,
        written,
        skipped,
        expired,
        libraries,
        ...(run.eventual > 0 ? { eventual: run.eventual } : {}),
        ...run.shared,
        ...(run.loss === null ? {} : { partial: run.loss }),
        ...(archived === null
          ? {}
          : { asOf: new Date(archived.asOfMs).toISOString(), damages: archived.damages }),
        elapsedMs,
      });
    screen.print(
      `restored ${counted(written, "key")}${restText(run)}, ${paceText(run.keys, performance.now() - restoringAtMs)}`,
    );
    if (archived !== null)
      screen.print(
        `this is the state of cluster ${archived.clusterId} as of ${new Date(archived.asOfMs).toISOString()}`,
      );
    const { createdUsers = [], replacedUsers = [], deletedUsers = [] } = run.shared ?? {};
    if (createdUsers.length > 0)
      screen.print(`created users, which may have been deleted since the backup: ${createdUsers.join(", ")}`);
    if (deletedUsers.length > 0)
      screen.print(`left out users that this cluster has deleted: ${deletedUsers.join(", ")}`);
    if (replacedUsers.length > 0)
      screen.print(`reset users to the passwords and rules of the backup: ${replacedUsers.join(", ")}`);
    if (run.shared?.keptUser != null)
      screen.print(
        `user ${run.shared.keptUser} was not restored, because you are signed in as it; add --merge --users all to restore it`,
      );
    return 0;
  },
};

function sourceOf({ flags, positional }: CommandArguments): string {
  const path = flags.in ?? positional.file;
  if (flags.from !== undefined && path !== undefined)
    throw new UsageError("restore takes a file or --from, not both");
  if (flags.from !== undefined) return flags.from;
  if (flags.at !== undefined || flags.endpoint !== undefined)
    throw new UsageError("--at and --endpoint need --from, the location of automatic backups");
  if (path === undefined) throw new UsageError("restore needs --in file");
  if (flags.in !== undefined && positional.file !== undefined)
    throw new UsageError(`unexpected argument '${positional.file}' after --in`);
  return path;
}

/** One that is missing is for the reader to tell. */
async function isFile(path: string): Promise<boolean> {
  if (isStandardInput(path)) return false;
  const found = await stat(path).catch(() => null);
  return found === null || found.isFile();
}

function existingOf({ flags: { merge, existing } }: CommandArguments): "skip" | "overwrite" {
  if (existing !== undefined && merge === undefined) throw new UsageError("--existing needs --merge");
  // An empty cluster may get its first writes while it is filled: those are newer than the backup.
  if (existing === undefined || existing === "skip") return "skip";
  if (existing === "overwrite") return "overwrite";
  throw new UsageError(`--existing: '${existing}' is neither skip nor overwrite`);
}

/** A time without a zone is refused, since the operator's machine and the logs often differ. */
function momentOf({ flags: { at } }: CommandArguments): number {
  if (at === undefined) return Number.POSITIVE_INFINITY;
  const atMs = parseZonedTime(at);
  if (Number.isNaN(atMs))
    throw new UsageError(`--at: '${at}' is not a time with a zone, such as 2030-01-31T09:15:00Z`);
  if (atMs > Date.now()) throw new UsageError(`--at: ${at} is in the future`);
  return atMs;
}

function usersOf({ flags: { users = "others" } }: CommandArguments): "others" | "all" | "none" {
  if (users === "others" || users === "all" || users === "none") return users;
  throw new UsageError(`--users: '${users}' is not one of others, all and none`);
}

function restText({ skipped, expired, libraries, eventual, shared }: RestoreRun): string {
  const parts = [
    ...(libraries > 0
      ? [`with ${countText(libraries)} function ${libraries === 1 ? "library" : "libraries"}`]
      : []),
    ...(eventual > 0 ? [counted(eventual, "eventual record")] : []),
    ...(shared === undefined ? [] : [counted(shared.users, "user"), counted(shared.settings, "setting")]),
    ...(skipped > 0 ? [`${countText(skipped)} already existed`] : []),
    ...(expired > 0 ? [`${countText(expired)} had expired`] : []),
  ];
  return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
}
