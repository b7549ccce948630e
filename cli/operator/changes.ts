/** `crema changes`: the change stream as JSON Lines, with a position file from which the next run continues. */
import { open, readFile, rename } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { ChangeBatch } from "../../src/index.ts";
import { CommandFailed } from "../command-failed.ts";
import { UsageError } from "../usage-error.ts";
import { AnswerRefused, NodeUnreachable } from "./answer-refused.ts";
import type { CommandArguments, CommandContext, OperatorCommand } from "./command.ts";

const RETRY_MS = 500;
/** Under load, the position file is written at most this often. */
const SAVE_EVERY_MS = 100;

/** Flags that are options of `GET /changes`. */
const PASSED_ON: Readonly<Record<string, string>> = Object.freeze({
  prefix: "prefix",
  "on-gap": "onGap",
  "slow-writers": "slowWriters",
});

export const changesCommand: OperatorCommand = {
  name: "changes",
  usage: "",
  meaning: "print all keys and their changes as JSON Lines",
  flags: [
    { name: "follow", meaning: "go on until Ctrl-C, and reconnect after failures", placeholder: null },
    {
      name: "position-file",
      meaning: "continue from the position in this file, and update it",
      placeholder: "file",
    },
    {
      name: "from",
      meaning: "start without a saved position: snapshot, now or a position [default: snapshot]",
      placeholder: "start",
    },
    { name: "prefix", meaning: "only keys that begin with this", placeholder: "text" },
    {
      name: "on-gap",
      meaning: "when changes were missed: snapshot, skip or fail [default: snapshot]",
      placeholder: "policy",
    },
    { name: "slow-writers", meaning: "make writes wait instead of missing changes", placeholder: null },
  ],
  examples: [
    ["$0 changes --follow --from now", "print every change until Ctrl-C"],
    ["$0 changes --position-file position >> changes.jsonl", "append what has changed since the last run"],
  ],
  async run(given, context) {
    const progress = await Progress.load(
      given.flags["position-file"] ?? null,
      given.flags.from ?? "snapshot",
    );
    const stop = new AbortController();
    const onSignal = (): void => stop.abort();
    process.once("SIGINT", onSignal).once("SIGTERM", onSignal);
    try {
      await printChanges(given, context, progress, stop.signal);
    } finally {
      process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
      await progress.save();
    }
    return 0;
  },
};

async function printChanges(
  { flags }: CommandArguments,
  { cluster, stdout }: CommandContext,
  progress: Progress,
  signal: AbortSignal,
): Promise<void> {
  const follows = flags.follow !== undefined;
  const options = Object.entries(PASSED_ON).flatMap(([flag, name]) =>
    flag in flags ? [[name, flags[flag]]] : [],
  );
  let hasConnected = false;
  let isWarned = false;
  while (!signal.aborted) {
    try {
      const query = new URLSearchParams(Object.fromEntries([...options, ["from", progress.position]]));
      for await (const batch of cluster.changes(query, signal)) {
        hasConnected = true;
        isWarned = false;
        await print(stdout, progress.linesOf(batch));
        await progress.advance(batch);
        if (!follows && batch.consistent && batch.asOfMs !== null) return;
      }
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof AnswerRefused && error.status === 400) throw new UsageError(error.message);
      const isTransient =
        error instanceof NodeUnreachable || (error instanceof AnswerRefused && error.retryable);
      if (!follows || !hasConnected || !isTransient) throw error;
      if (!isWarned) process.stderr.write(`crema: ${error.message.split("\n", 1)[0]}; reconnecting\n`);
      isWarned = true;
      await sleep(RETRY_MS);
    }
  }
}

/** Resolves when the operating system has the text, so that a saved position is never ahead of the output. */
function print(stdout: NodeJS.WriteStream, text: string): Promise<void> {
  if (text === "") return Promise.resolve();
  return new Promise((resolve, reject) => stdout.write(text, (error) => (error ? reject(error) : resolve())));
}

/** The position of what was printed, and its file. */
class Progress {
  position: string;
  readonly #path: string | null;
  #saved: string;
  #savedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether a snapshot or a gap was printed, and no `consistent` line since. */
  #isInconsistent = false;

  private constructor(path: string | null, position: string) {
    this.#path = path;
    this.position = position;
    this.#saved = position;
  }

  static async load(path: string | null, from: string): Promise<Progress> {
    try {
      return new Progress(path, path === null ? from : (await readFile(path, "utf8")).trim());
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return new Progress(path, from);
      throw new CommandFailed(`cannot read the position file: ${(error as Error).message}`, { cause: error });
    }
  }

  /** Formats a batch, and appends a `consistent` line if the batch completes the snapshots. */
  linesOf({ changes, consistent }: ChangeBatch): string {
    this.#isInconsistent ||= !consistent || changes.some((change) => !("sequence" in change));
    const lines = changes.map((change) => `${JSON.stringify(change)}\n`);
    if (consistent && this.#isInconsistent) lines.push('{"op":"consistent"}\n');
    this.#isInconsistent &&= !consistent;
    return lines.join("");
  }

  async advance({ position }: ChangeBatch): Promise<void> {
    this.position = position;
    if (performance.now() - this.#savedAtMs >= SAVE_EVERY_MS) await this.save();
  }

  /** Replaces the position file atomically. */
  async save(): Promise<void> {
    if (this.#path === null || this.position === this.#saved) return;
    this.#saved = this.position;
    try {
      const file = await open(`${this.#path}.tmp`, "w");
      try {
        await file.writeFile(`${this.position}\n`);
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(`${this.#path}.tmp`, this.#path);
    } catch (error) {
      throw new CommandFailed(`cannot write the position file: ${(error as Error).message}`, {
        cause: error,
      });
    }
    this.#savedAtMs = performance.now();
  }
}
