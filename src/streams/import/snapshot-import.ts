/**
 * An import without --follow: of files, or of one copy of a running server. The commands of an append-only file are applied like
 * a replication stream, with expiry held until the last one.
 */
import type { Census } from "./census.ts";
import { type Checkpoint, INITIAL_CHECKPOINT } from "./checkpoint.ts";
import { releaseImport } from "./cut-over.ts";
import { evictionSince } from "./evictions.ts";
import { ImportFailed, UnreadableInput } from "./failures.ts";
import type { Input, InputRecord } from "./input/input.ts";
import type { Client } from "./resp/client.ts";
import type { Selection } from "./selection.ts";
import { type LoadOptions, SnapshotLoader } from "./snapshot-loader.ts";
import { StreamApplier } from "./stream-applier.ts";
import type { CommitterDeps } from "./stream-committer.ts";
import { beginImport, countKeys, readTargetState } from "./target.ts";

/** The options of an import without `--follow`. */
export interface ImportOptions extends Omit<LoadOptions, "holdsExpiry"> {
  readonly merges: boolean;
  /** Whether the keys of an unfinished import may be deleted. */
  readonly mayResync: boolean;
  /** Whether the cluster may evict keys meanwhile. */
  readonly acceptsPartial: boolean;
}

/** Counts the whole input into `census`, without writing to the cluster. */
export async function inspect(input: Input, selection: Selection, census: Census): Promise<void> {
  const writer = {
    checkpoint: INITIAL_CHECKPOINT,
    async commit(_: unknown, change?: Partial<Checkpoint>): Promise<void> {
      this.checkpoint = { ...this.checkpoint, ...change };
    },
  };
  const applier = logApplier({ writer, selection, skipsUnsupported: true, notify: () => undefined }, census);
  for await (const record of input.read(census)) {
    if (record.type === "append-only" || record.type === "commands") {
      census.writes ??= 0;
      if (record.type === "commands") await applier.apply(record.commands);
    } else {
      const selected = record.type === "key" ? selection.select(record) : record;
      if (selected !== null) census.add(selected);
    }
  }
}

/** How {@link importInput} would begin. Throws `ImportFailed` if the cluster is not ready for it. */
export async function checkTarget(
  target: Client,
  { merges, mayResync }: ImportOptions,
): Promise<"empty" | "merge" | "reset"> {
  const { earlier, keys, isResettable, isDisposable } = await readTargetState(target);
  if (mayResync && isResettable) return "reset";
  if (earlier !== null && earlier.phase !== "snapshot") {
    const mayBeRunning = earlier.phase === "following" && earlier.gap === null;
    if (isDisposable && !mayBeRunning && (keys === 0 || !merges)) return "reset";
    throw new ImportFailed(
      "an import with --follow or of an append-only file is not finished. End it with crema import --finish, or use --resync to delete its keys",
    );
  }
  if (keys === 0) return "empty";
  if (merges) return "merge";
  throw new ImportFailed(
    `the cluster already holds keys (${keys})${earlier === null ? "" : " and an interrupted import"}. ` +
      `Use ${isResettable ? "--resync to delete all keys first, or " : ""}--merge to import anyway, and --existing to skip or overwrite existing keys`,
  );
}

/** Returns the numbers of keys that were written, and that existed and were kept. `onBegin` is called before the first key is written. */
export async function importInput(
  input: Input,
  target: Client,
  options: ImportOptions,
  census: Census,
  onBegin: () => void,
): Promise<{ readonly written: number; readonly kept: number }> {
  // An input that cannot be opened fails here, and leaves the cluster as it is.
  const records = await afterHeader(input.read(census), census);
  const isLog = census.writes !== null;
  const start = await checkTarget(target, options);
  if (isLog && start === "merge")
    throw new ImportFailed(
      "an append-only file needs an empty cluster, because its commands would change existing keys. Merge an RDB file or a running server instead",
    );
  const initial = isLog
    ? ({ phase: "copying", replicationId: "file" } as const)
    : { beganEmpty: !options.merges };
  const writer = await beginImport(target, initial, start === "reset");
  onBegin();
  const loader = new SnapshotLoader(writer, { ...options, holdsExpiry: isLog }, census);
  let applier: StreamApplier | undefined;
  const loading = loader.load(records, async (commands) => {
    if (!isLog)
      throw new UnreadableInput(
        "commands follow RDB data that does not announce them; import it from a file",
      );
    if (applier === undefined) await writer.commit([], { leftOut: loader.leftOut });
    applier ??= logApplier({ ...options, writer, notify: target.session.notify }, census);
    await applier.apply(commands);
  });
  const loaded = new AbortController();
  await Promise.race([loading, ...(isLog ? [writer.keepAlive(loaded.signal)] : [])]).finally(() =>
    loaded.abort(),
  );
  // The count reads every shard, after the evictions that its leader has committed.
  await countKeys(target);
  const loss = await evictionSince(target, writer.checkpoint.evictions, isLog);
  if (loss !== null && !options.acceptsPartial)
    throw new ImportFailed(`the import is incomplete: ${loss}. Add capacity, or accept that with --partial`);
  if (loss !== null) census.notes.add(`the import is partial: ${loss}`);
  await (isLog ? releaseImport(target, [writer], loss, () => undefined) : writer.remove());
  return { written: isLog ? await countKeys(target) : census.keys - loader.skipped, kept: loader.skipped };
}

/** Reads until `census` shows whether the input is an append-only file, and returns the remaining records. */
async function afterHeader(
  records: AsyncGenerator<InputRecord, void>,
  census: Census,
): Promise<AsyncIterable<InputRecord>> {
  let { value } = await records.next();
  for (; value?.type === "property"; { value } = await records.next()) census.add(value);
  if (value?.type === "append-only" || value?.type === "commands") census.writes ??= 0;
  return (async function* () {
    if (value !== undefined) yield value;
    yield* records;
  })();
}

function logApplier(deps: Omit<CommitterDeps, "onSkip">, census: Census): StreamApplier {
  return new StreamApplier({
    ...deps,
    clearOwnKeys: null,
    onWrite() {
      census.writes = (census.writes ?? 0) + 1;
    },
    onSkip: (command, unsupported) => census.addUnsupported(unsupported, command),
  });
}
