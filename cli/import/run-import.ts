/** Runs one mode of `crema import`, shows its progress, and ends it at Ctrl-C. */
import { setMaxListeners } from "node:events";
import { UnreadableRdb } from "../../src/storage/rdb/rdb-records.ts";
import { Census } from "../../src/streams/import/census.ts";
import { readCheckpoint, Superseded } from "../../src/streams/import/checkpoint.ts";
import { finishImport, recordDifferences, unfinishedImport } from "../../src/streams/import/cut-over.ts";
import { ImportFailed, Unavailable, UnreadableInput } from "../../src/streams/import/failures.ts";
import type { Follower } from "../../src/streams/import/follower.ts";
import { openFiles } from "../../src/streams/import/input/file-input.ts";
import type { Input } from "../../src/streams/import/input/input.ts";
import { serverInput } from "../../src/streams/import/input/server-input.ts";
import { claimFollowers, untilQuiet } from "../../src/streams/import/live-import.ts";
import { ReplicationRefused } from "../../src/streams/import/replication-link.ts";
import type { Client, Session } from "../../src/streams/import/resp/client.ts";
import { ALL_KEYS, type KeyFilter, Selection } from "../../src/streams/import/selection.ts";
import {
  checkTarget,
  type ImportOptions,
  importInput,
  inspect,
} from "../../src/streams/import/snapshot-import.ts";
import { Source } from "../../src/streams/import/source.ts";
import { openTarget, selectionFor } from "../../src/streams/import/target.ts";
import { Verification } from "../../src/streams/import/verify/verification.ts";
import { paceText } from "../backup/transfer-view.ts";
import { CommandFailed } from "../command-failed.ts";
import type { CommandArguments, CommandContext } from "../operator/command.ts";
import { counted, countText, spanText } from "../sim/figures.ts";
import { EXIT_INTERRUPTED, onInterrupt } from "../sim/interrupt.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";
import { sourceEndpoint, targetEndpoints } from "./endpoints.ts";
import { filterOf, type ImportMode, isUrl } from "./import-mode.ts";
import {
  censusDocument,
  censusLines,
  followerText,
  readingText,
  unsupportedLines,
  verificationLines,
} from "./import-view.ts";

const HELD_NOTE =
  "End the import with crema import --finish, or continue it soon: once the cluster has had to expire a key, it needs --resync.";

/** Returns the exit code. */
export async function runImport(
  mode: ImportMode,
  given: CommandArguments,
  context: CommandContext,
): Promise<number> {
  const controller = new AbortController();
  // Each connection adds an abort listener.
  setMaxListeners(0, controller.signal);
  const run = new ImportRun(given, context, controller.signal);
  const stopListening = onInterrupt(() => controller.abort());
  try {
    return await run[mode]();
  } catch (error) {
    if (controller.signal.aborted) {
      process.stderr.write(`crema: interrupted${run.exitNote === "" ? "" : `. ${run.exitNote}`}\n`);
      return EXIT_INTERRUPTED;
    }
    const isUnreadable = error instanceof UnreadableRdb || error instanceof UnreadableInput;
    if (!(error instanceof ImportFailed || error instanceof Unavailable || isUnreadable)) throw error;
    const reason = isUnreadable ? `cannot read ${run.inputName}: ${error.message}` : error.message;
    throw new CommandFailed(`${reason}\n${run.exitNote}`.trim(), { cause: error });
  } finally {
    stopListening();
    controller.abort();
  }
}

class ImportRun {
  /** What the operator should know if the run ends now. */
  exitNote = "";
  readonly #source: string | undefined;
  readonly #flags: CommandArguments["flags"];
  readonly #filter: KeyFilter | null;
  readonly #context: CommandContext;
  readonly #screen: ProgressScreen;
  readonly #session: Session;

  constructor({ positional, flags }: CommandArguments, context: CommandContext, signal: AbortSignal) {
    this.#source = positional.source;
    this.#flags = flags;
    this.#filter = filterOf(flags);
    this.#context = context;
    this.#screen = new ProgressScreen(context.stdout, "json" in flags);
    const notify = (text: string): void =>
      "json" in flags ? void process.stderr.write(`${text}\n`) : this.#screen.print([text]);
    this.#session = { signal, notify };
  }

  get inputName(): string {
    const source = this.#source ?? "";
    return source === "-" ? "standard input" : isUrl(source) ? "the data of the source" : source;
  }

  async "dry-run"(): Promise<number> {
    const selection = new Selection(this.#filter ?? ALL_KEYS, true);
    const census = await this.#inspect(await this.#openInput(selection), selection);
    this.#report(censusLines(census), censusDocument(census));
    return census.unsupported.size === 0 || "skip-unsupported" in this.#flags ? 0 : 1;
  }

  async once(): Promise<number> {
    const flags = this.#flags;
    this.exitNote = "Nothing was written.";
    const input = await this.#openInput(new Selection(this.#filter ?? ALL_KEYS, true));
    const target = await this.#openTarget();
    const options: ImportOptions = {
      selection: await selectionFor(target, this.#filter ?? ALL_KEYS),
      existing: "merge" in flags && flags.existing !== "overwrite" ? "skip" : "overwrite",
      merges: "merge" in flags,
      mayResync: "resync" in flags,
      skipsUnsupported: "skip-unsupported" in flags,
      acceptsPartial: "partial" in flags,
    };
    await checkTarget(target, options);
    const found = input.bytes === null ? null : await this.#inspect(input, options.selection);
    if (found !== null && found.unsupported.size > 0 && !options.skipsUnsupported)
      throw new ImportFailed(
        [...unsupportedLines(found), "Add --skip-unsupported to leave these keys out."].join("\n"),
      );
    const census = new Census(Date.now());
    if (found !== null && found.writes !== null) census.writes = 0;
    const startedAtMs = performance.now();
    const { written, kept } = await this.#withProgress(
      () => [readingText("importing", census, input.bytes)],
      importInput(input, target, options, census, () => {
        this.exitNote =
          census.writes === null
            ? `The keys written so far remain; run again with --merge to import the rest${options.merges ? "" : ", or with --resync to start over"}.`
            : "The keys written so far remain; run again with --resync to start over.";
      }),
    );
    const elapsedMs = Math.round(performance.now() - startedAtMs);
    const notes = [
      ...(kept > 0 ? [`${countText(kept)} already existed`] : []),
      ...(census.expired > 0 ? [`${countText(census.expired)} had expired`] : []),
    ];
    const summary = `imported ${counted(written, "key")}${notes.length === 0 ? "" : ` (${notes.join(", ")})`} ${paceText(written + kept, elapsedMs)}`;
    this.#report([...census.notes, ...unsupportedLines(census), summary], {
      ...censusDocument(census),
      written,
      kept,
      elapsedMs,
    });
    return 0;
  }

  async follow(): Promise<number> {
    const followers = await this.#claim(await this.#openSource(), await this.#openTarget());
    try {
      return await this.#withProgress(
        () => followers.map(followerText),
        Promise.race(followers.map((follower) => follower.run())),
      );
    } catch (error) {
      if (error instanceof ReplicationRefused) this.exitNote = "";
      if (!(error instanceof Superseded)) throw error;
      const writes = followers.reduce((sum, follower) => sum + follower.writes, 0);
      this.#report([`stopped after ${counted(writes, "write")}: ${error.message}`], { writes });
      return 0;
    }
  }

  async verify(): Promise<number> {
    const { lines, document, differences } = await this.#compare(
      await this.#openSource(),
      await this.#openTarget(),
    );
    this.#report(lines, document);
    return differences === 0 ? 0 : 1;
  }

  async finish(): Promise<number> {
    const target = await this.#openTarget();
    const acceptsPartial = "partial" in this.#flags;
    const phase =
      acceptsPartial && this.#source === undefined ? null : (await unfinishedImport(target)).phase;
    if (phase === "finishing" && "verify" in this.#flags)
      throw new ImportFailed("the cut-over has begun; complete it without --verify");
    const comparison =
      this.#source === undefined || phase === "finishing" ? null : await this.#applyLastWrites(target);
    if (comparison !== null && comparison.differences > 0) {
      await recordDifferences(target, comparison.differences);
      this.#report(
        [...comparison.lines, "the import is not finished, and no longer follows the source"],
        comparison.document,
      );
      return 1;
    }
    if (comparison !== null) this.#screen.print(comparison.lines);
    const startedAtMs = performance.now();
    let keys = 0;
    const { gap, skipped } = await this.#withProgress(
      () => [`starting expiry: ${counted(keys, "key")}`],
      finishImport(
        target,
        { acceptsPartial, isCaughtUp: this.#source !== undefined, isVerified: comparison !== null },
        (more) => {
          this.exitNote = "The cut-over is not complete; run crema import --finish again.";
          keys += more;
        },
      ),
    );
    const elapsedMs = Math.round(performance.now() - startedAtMs);
    const verdict =
      gap !== null
        ? `but the copy is incomplete: ${gap}`
        : this.#source === undefined
          ? "and clients can switch to Crema if the source has had no further writes; it was not asked"
          : "and clients can switch to Crema";
    this.#report(
      [
        ...(skipped === 0 ? [] : [`unsupported keys and writes that were left out: ${countText(skipped)}`]),
        `finished in ${spanText(elapsedMs)}: keys expire again, ${verdict}`,
      ],
      { ...comparison?.document, finished: true, incomplete: gap, skipped },
    );
    return 0;
  }

  /** Follows the source until its writes have stopped, and during the comparison if one is wanted. */
  async #applyLastWrites(target: Client): Promise<Comparison | null> {
    const source = await this.#openSource();
    await source.checkLinks();
    const stop = new AbortController();
    const signal = AbortSignal.any([this.#session.signal, stop.signal]);
    setMaxListeners(0, signal);
    const followers = await this.#claim(source, target.fork(0, { ...this.#session, signal }));
    const last = async (): Promise<Comparison | null> => {
      const quiet = (): Promise<void> =>
        this.#withProgress(
          () => [...followers.map(followerText), "waiting until the source receives no more writes"],
          untilQuiet(followers, signal),
        );
      await quiet();
      if (!("verify" in this.#flags)) return null;
      const comparison = await this.#compare(source, target);
      await quiet();
      return comparison;
    };
    try {
      return await Promise.race([last(), ...followers.map((follower) => follower.run())]);
    } finally {
      stop.abort();
    }
  }

  async #claim(source: Source, target: Client): Promise<readonly Follower[]> {
    const options = {
      selection: await this.#liveSelection(target),
      skipsUnsupported: "skip-unsupported" in this.#flags,
      mayResync: "resync" in this.#flags,
    };
    const followers = await claimFollowers(source, target, options);
    this.exitNote = HELD_NOTE;
    return followers;
  }

  async #compare(source: Source, target: Client): Promise<Comparison> {
    const verification = new Verification(source, target, await this.#liveSelection(target));
    const startedAtMs = performance.now();
    await this.#withProgress(
      () => [
        `comparing: ${counted(verification.keys, "key")}, ${counted(verification.differences, "difference")}`,
      ],
      verification.run(),
    );
    const elapsedMs = Math.round(performance.now() - startedAtMs);
    const { keys, differences, changing, examples } = verification;
    const document = { keys, differences, changing, examples, elapsedMs };
    return { lines: verificationLines(verification, elapsedMs), document, differences };
  }

  async #inspect(input: Input, selection: Selection): Promise<Census> {
    const census = new Census(Date.now());
    await this.#withProgress(
      () => [readingText("checking", census, input.bytes)],
      inspect(input, selection, census),
    );
    return census;
  }

  async #openInput(selection: Selection): Promise<Input> {
    const [path, flags, session] = [this.#source as string, this.#flags, this.#session];
    if (!isUrl(path))
      return await openFiles(path, {
        stdin: this.#context.stdin,
        signal: session.signal,
        acceptsPartial: "partial" in flags,
      });
    return serverInput(await this.#openSource(), session, "scan" in flags, {
      selection,
      skipsUnsupported: "skip-unsupported" in flags,
    });
  }

  /** Without flags of its own, a run uses the filter of the unfinished import. */
  async #liveSelection(target: Client): Promise<Selection> {
    const filter = this.#filter ?? (await readCheckpoint(target, 0))?.filter ?? ALL_KEYS;
    if (this.#filter === null && (filter.databases !== null || filter.prefix !== ""))
      this.#session.notify("using the --db and --prefix with which the import began");
    return await selectionFor(target, filter);
  }

  #openSource(): Promise<Source> {
    return Source.open(sourceEndpoint(this.#source as string, this.#flags, process.env), this.#session);
  }

  async #openTarget(): Promise<Client> {
    return await openTarget(await targetEndpoints(this.#context.cluster, this.#flags), this.#session);
  }

  async #withProgress<Result>(lines: () => readonly string[], work: Promise<Result>): Promise<Result> {
    this.#screen.follow({ lines, text: () => lines().join("\n") });
    try {
      return await work;
    } finally {
      this.#screen.end();
    }
  }

  #report(lines: readonly string[], document: object): void {
    if ("json" in this.#flags) this.#screen.document(JSON.stringify(document, null, 2));
    else this.#screen.print(lines);
  }
}

interface Comparison {
  readonly lines: readonly string[];
  readonly document: object;
  readonly differences: number;
}
