/** Runs one mode of `crema import`, shows its progress, and ends it at Ctrl-C. */
import { setMaxListeners } from "node:events";
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { addAbortSignal, type Readable } from "node:stream";
import { Census } from "../../src/import/census.ts";
import { Superseded } from "../../src/import/checkpoint.ts";
import { ImportFailed, Unavailable } from "../../src/import/failures.ts";
import type { Follower } from "../../src/import/follower.ts";
import { claimFollowers, finishImport, unfinishedImport, untilQuiet } from "../../src/import/live-import.ts";
import type { Client, Session } from "../../src/import/resp/client.ts";
import {
  checkTarget,
  importSnapshots,
  inspect,
  type Snapshots,
  snapshotsOf,
} from "../../src/import/snapshot-import.ts";
import { Source } from "../../src/import/source.ts";
import { openTarget } from "../../src/import/target.ts";
import { Verification } from "../../src/import/verify/verification.ts";
import { UnreadableRdb } from "../../src/shard/rdb/rdb-records.ts";
import { paceText } from "../backup/transfer-view.ts";
import { CommandFailed } from "../command-failed.ts";
import type { CommandArguments, CommandContext } from "../operator/command.ts";
import { counted, countText, spanText } from "../sim/figures.ts";
import { EXIT_INTERRUPTED, onInterrupt } from "../sim/interrupt.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";
import { sourceEndpoint, targetEndpoints } from "./endpoints.ts";
import { type ImportMode, isUrl } from "./import-mode.ts";
import {
  censusDocument,
  censusLines,
  followerText,
  readingText,
  unsupportedLines,
  verificationLines,
} from "./import-view.ts";

const CHUNK_BYTES = 1024 * 1024;
const HELD_NOTE = "Imported keys do not expire until crema import --finish.";

/** Returns the exit code. */
export async function runImport(
  mode: ImportMode,
  given: CommandArguments,
  context: CommandContext,
): Promise<number> {
  const controller = new AbortController();
  // Each connection listens.
  setMaxListeners(0, controller.signal);
  const stopListening = onInterrupt(() => controller.abort());
  const run = new ImportRun(given, context, controller.signal);
  try {
    return await run[mode]();
  } catch (error) {
    if (controller.signal.aborted) {
      process.stderr.write(`crema: interrupted${run.aftermath === "" ? "" : `. ${run.aftermath}`}\n`);
      return EXIT_INTERRUPTED;
    }
    if (!(error instanceof ImportFailed || error instanceof Unavailable || error instanceof UnreadableRdb))
      throw error;
    const reason =
      error instanceof UnreadableRdb ? `cannot read ${run.inputName}: ${error.message}` : error.message;
    throw new CommandFailed(`${reason}\n${run.aftermath}`.trim(), { cause: error });
  } finally {
    stopListening();
    controller.abort();
  }
}

class ImportRun {
  /** What the operator should know if the run ends now. */
  aftermath = "";
  readonly #source: string | undefined;
  readonly #flags: CommandArguments["flags"];
  readonly #context: CommandContext;
  readonly #screen: ProgressScreen;
  readonly #session: Session;

  constructor({ positional, flags }: CommandArguments, context: CommandContext, signal: AbortSignal) {
    this.#source = positional.source;
    this.#flags = flags;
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
    const census = await this.#inspect(await this.#fileBytes());
    this.#report(censusLines(census), censusDocument(census));
    return census.unsupported.size === 0 || "skip-unsupported" in this.#flags ? 0 : 1;
  }

  async once(): Promise<number> {
    const flags = this.#flags;
    const skipsUnsupported = "skip-unsupported" in flags;
    const fileBytes = await this.#fileBytes();
    const snapshots = await this.#snapshots();
    const target = await this.#openTarget();
    await checkTarget(target, "merge" in flags);
    if (fileBytes !== null) {
      this.aftermath = "Nothing was written.";
      const found = await this.#inspect(fileBytes);
      if (found.unsupported.size > 0 && !skipsUnsupported)
        throw new ImportFailed(
          [...unsupportedLines(found), "Add --skip-unsupported to leave these keys out."].join("\n"),
        );
    }
    this.aftermath = "The keys written so far remain; run again with --merge to import the rest.";
    const existing = "merge" in flags && flags.existing !== "overwrite" ? "skip" : "overwrite";
    const census = new Census(Date.now());
    const startedAtMs = performance.now();
    const kept = await this.#during(
      () => [readingText("importing", census, fileBytes)],
      importSnapshots(snapshots, target, { existing, skipsUnsupported }, census),
    );
    const elapsedMs = Math.round(performance.now() - startedAtMs);
    const written = census.keys - kept;
    const notes = [
      ...(kept > 0 ? [`${countText(kept)} already existed`] : []),
      ...(census.expired > 0 ? [`${countText(census.expired)} had expired`] : []),
    ];
    const summary = `imported ${counted(written, "key")}${notes.length === 0 ? "" : ` (${notes.join(", ")})`} ${paceText(census.keys, elapsedMs)}`;
    this.#report([...unsupportedLines(census), summary], {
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
      return await this.#during(
        () => followers.map(followerText),
        Promise.race(followers.map((follower) => follower.run())),
      );
    } catch (error) {
      if (!(error instanceof Superseded)) throw error;
      const writes = followers.reduce((sum, follower) => sum + follower.writes, 0);
      this.#report([`stopped after ${counted(writes, "write")}: ${error.message}`], { writes });
      return 0;
    }
  }

  async verify(): Promise<number> {
    const { lines, document, isEqual } = await this.#compare(
      await this.#openSource(),
      await this.#openTarget(),
    );
    this.#report(lines, document);
    return isEqual ? 0 : 1;
  }

  async finish(): Promise<number> {
    const target = await this.#openTarget();
    const { phase } = await unfinishedImport(target);
    if (phase === "finishing" && "verify" in this.#flags)
      throw new ImportFailed("the cut-over has begun; complete it without --verify");
    const comparison =
      this.#source === undefined || phase === "finishing" ? null : await this.#applyLastWrites(target);
    if (comparison?.isEqual === false) {
      this.#report(
        [...comparison.lines, "the import is not finished, and no longer follows the source"],
        comparison.document,
      );
      return 1;
    }
    if (comparison !== null) this.#screen.print(comparison.lines);
    this.aftermath = "Some keys do not expire yet; run crema import --finish again.";
    const startedAtMs = performance.now();
    let keys = 0;
    const count = (more: number): void => {
      keys += more;
    };
    await this.#during(() => [`starting expiry: ${counted(keys, "key")}`], finishImport(target, count));
    const elapsedMs = Math.round(performance.now() - startedAtMs);
    this.#report([`finished in ${spanText(elapsedMs)}: keys expire again, and clients can switch to Crema`], {
      ...comparison?.document,
      finished: true,
    });
    return 0;
  }

  /** Follows the source until its writes have stopped, and during the comparison if one is wanted. */
  async #applyLastWrites(target: Client): Promise<Comparison | null> {
    const source = await this.#openSource();
    const stop = new AbortController();
    const signal = AbortSignal.any([this.#session.signal, stop.signal]);
    setMaxListeners(0, signal);
    const followers = await this.#claim(source, target.fork(0, { ...this.#session, signal }));
    const last = async (): Promise<Comparison | null> => {
      const quiet = (): Promise<void> =>
        this.#during(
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
      skipsUnsupported: "skip-unsupported" in this.#flags,
      mayResync: "resync" in this.#flags,
    };
    const followers = await claimFollowers(source, target, options);
    this.aftermath = HELD_NOTE;
    return followers;
  }

  async #compare(source: Source, target: Client): Promise<Comparison> {
    const verification = new Verification(source, target);
    const startedAtMs = performance.now();
    await this.#during(
      () => [
        `comparing: ${counted(verification.keys, "key")}, ${counted(verification.differences, "difference")}`,
      ],
      verification.run(),
    );
    const elapsedMs = Math.round(performance.now() - startedAtMs);
    const { keys, differences, changing, examples } = verification;
    const document = { keys, differences, changing, examples, elapsedMs };
    return { lines: verificationLines(verification, elapsedMs), document, isEqual: differences === 0 };
  }

  async #inspect(fileBytes: number | null): Promise<Census> {
    const census = new Census(Date.now());
    const snapshots = await this.#snapshots();
    await this.#during(() => [readingText("checking", census, fileBytes)], inspect(snapshots, census));
    return census;
  }

  /** Nothing is read before the result is iterated. */
  async #snapshots(): Promise<Snapshots> {
    const path = this.#source as string;
    return isUrl(path)
      ? snapshotsOf(await this.#openSource(), this.#session.signal)
      : [this.#fileChunks(path)];
  }

  async *#fileChunks(path: string): AsyncGenerator<string, void> {
    const file: Readable =
      path === "-" ? this.#context.stdin : createReadStream(path, { highWaterMark: CHUNK_BYTES });
    try {
      yield* addAbortSignal(this.#session.signal, file.setEncoding("latin1"));
    } catch (error) {
      throw new ImportFailed(`cannot read ${this.inputName}: ${(error as Error).message}`, { cause: error });
    }
  }

  /** null: the input can be read only once. */
  async #fileBytes(): Promise<number | null> {
    const path = this.#source as string;
    if (path === "-" || isUrl(path)) return null;
    const found = await stat(path).catch((error: Error) => {
      throw new ImportFailed(`cannot read ${path}: ${error.message}`, { cause: error });
    });
    return found.isFile() || found.isDirectory() ? found.size : null;
  }

  #openSource(): Promise<Source> {
    return Source.open(sourceEndpoint(this.#source as string, this.#flags, process.env), this.#session);
  }

  async #openTarget(): Promise<Client> {
    return await openTarget(await targetEndpoints(this.#context.cluster, this.#flags), this.#session);
  }

  async #during<Result>(lines: () => readonly string[], work: Promise<Result>): Promise<Result> {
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
  readonly isEqual: boolean;
}
