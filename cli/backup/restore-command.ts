/**
 * `crema restore`: the keys of a backup into a cluster of any size, once the whole file has proved to be in order.
 */
import { stat } from "node:fs/promises";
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
    JSON_FLAG,
  ],
  examples: [
    ["$0 restore --in monday.crema", "restore into an empty cluster"],
    ["aws s3 cp s3://backups/monday.crema - | $0 restore -", "stream the backup without a local file"],
    ["$0 restore --in monday.crema --merge --existing overwrite", "overwrite newer values"],
  ],
  async run(given, { cluster, colours, stdout }) {
    const { json } = given.flags;
    const path = sourceOf(given);
    const existing = existingOf(given);
    const keys = await keysOf(given);
    const screen = new TransferScreen(stdout, colours, json !== undefined);
    const startedAtMs = performance.now();
    // What comes through a pipe can be read once: then each part is checked before it is restored, not all of them.
    const summary = (await isFile(path)) ? await checkFile(path, keys, screen) : null;
    const contents = await cluster.contents();
    if (contents.clusterId === null)
      throw new CommandFailed(`${cluster.address} does not belong to a cluster yet`);
    if (contents.keys > 0 && given.flags.merge === undefined) {
      throw new CommandFailed(
        `the cluster already holds ${counted(contents.keys, "key")}. Nothing was written; ` +
          "use --merge to restore anyway, and --existing to skip or overwrite existing keys",
      );
    }
    const { RestoreRun, stoppedText } = await import("./put-back.ts");
    const run = new RestoreRun(cluster, {
      clusterId: contents.clusterId,
      existing,
      keepTtl: given.flags["keep-ttl"] !== undefined,
      unchecked: summary === null,
      keys,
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
      await screen.during(progress, () => run.run(path));
    } catch (error) {
      if (!(error instanceof CommandFailed && run.hasBegun)) throw error;
      throw new CommandFailed(stoppedText(error, run, summary?.keys ?? null), { cause: error });
    }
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
        elapsedMs,
      });
    screen.print(
      `restored ${counted(written, "key")}${restText(run)}, ${paceText(run.keys, performance.now() - restoringAtMs)}`,
    );
    if (!run.continuesVersions)
      screen.print(
        "this cluster is below version 3: versions of keys and fencing tokens may be lower than before",
      );
    return 0;
  },
};

function sourceOf({ flags, positional }: CommandArguments): string {
  const path = flags.in ?? positional.file;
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

function restText({ skipped, expired, libraries }: RestoreRun): string {
  const parts = [
    ...(libraries > 0
      ? [`with ${countText(libraries)} function ${libraries === 1 ? "library" : "libraries"}`]
      : []),
    ...(skipped > 0 ? [`${countText(skipped)} already existed`] : []),
    ...(expired > 0 ? [`${countText(expired)} had expired`] : []),
  ];
  return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
}
