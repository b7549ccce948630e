/**
 * Commits batches of the source's writes. A batch that Crema refuses as a whole is halved until the refused write is found, so the
 * import stops exactly before that write's unit, or skips that write alone.
 */
import {
  type Checkpoint,
  type CheckpointWriter,
  commandLabel,
  isAboutWrite,
  PartlyApplied,
} from "./checkpoint.ts";
import { ImportFailed, Refused } from "./failures.ts";
import type { Selection } from "./selection.ts";
import { type Screened, type SourceWrite, WriteScreen } from "./write-screen.ts";

/** A position in the replication stream. */
export type Position = Pick<Checkpoint, "offset" | "database" | "writesDone">;

/** A write with the position before it. The writes of one unit (a command or transaction) have the same `before.offset`. */
export interface StreamWrite extends SourceWrite {
  readonly before: Position;
}

export interface CommitterDeps {
  readonly writer: Pick<CheckpointWriter, "checkpoint" | "commit">;
  readonly selection: Selection;
  readonly skipsUnsupported: boolean;
  notify(text: string): void;
  /** Reports a write that was left out, with what Crema does not support about it. */
  onSkip(command: string, unsupported: string): void;
}

/** Shown when a unit loses its atomicity. */
export const APPLIED_IN_PARTS =
  "a command or transaction of the source cannot be atomic on Crema; applying it in parts";

/** Errors that the same writes may avoid in separate transactions. */
const TRANSACTION_ERROR = /^CROSSSLOT|would take too long|would need too much memory/;
/** Commands that cannot be skipped, because that would leave an unknown set of keys wrong. */
const UNSKIPPABLE = /^(SWAPDB|FLUSH)/;

/** Commits batches of the source's writes. It keeps no state besides the writer's checkpoint. */
export class StreamCommitter {
  readonly #deps: CommitterDeps;

  constructor(deps: CommitterDeps) {
    this.#deps = deps;
  }

  /** Applies `writes` and moves the checkpoint to `end`. Throws `ImportFailed`. */
  async commit(writes: readonly StreamWrite[], end: Position): Promise<void> {
    const { writer, selection, skipsUnsupported } = this.#deps;
    const start = writer.checkpoint;
    const screen = new WriteScreen(selection, start.leftOut);
    const results = writes.map((write) => screen.screen(write));
    const skips = skipsAmong(writes, results);
    if (skips[0] !== undefined && !skipsUnsupported) return await this.#stopAt(skips[0], writes);
    try {
      await writer.commit(
        results.flatMap((result) => result.writes),
        { ...end, leftOut: screen.leftOut, skipped: start.skipped + skips.length },
      );
    } catch (error) {
      if (error instanceof PartlyApplied) return await this.#leaveOutFailed(writes, results, start, error);
      if (error instanceof Refused && isAboutWrite(error.reply))
        return await this.#bisect(writes, end, error);
      throw error;
    }
    this.#report(skips);
  }

  async #stopAt({ write, unsupported }: Skip, writes: readonly StreamWrite[]): Promise<never> {
    const unitStart = writes.findIndex(({ before }) => before.offset === write.before.offset);
    await this.#commitBefore(writes, unitStart);
    throw new ImportFailed(
      `the source ran ${commandLabel(write.args)}, but Crema does not support ${unsupported}. ` +
        "Add --skip-unsupported to continue without such writes",
    );
  }

  async #bisect(writes: readonly StreamWrite[], end: Position, refusal: Refused): Promise<void> {
    const [first] = writes;
    if (first === undefined) throw refusal;
    if (writes.length === 1) {
      if (first.unsupported !== undefined || !isSkippable(first)) throw refusal;
      return await this.commit([refusedWith(first, refusal.reply)], end);
    }
    const unitStarts = [...writes.keys()].filter(
      (at) => at > 0 && writes[at]?.before.offset !== writes[at - 1]?.before.offset,
    );
    if (unitStarts.length === 0) {
      if (!this.#deps.skipsUnsupported && !TRANSACTION_ERROR.test(refusal.reply))
        await this.#stopAt({ write: first, unsupported: `its transaction (${refusal.reply})` }, writes);
      if (first.before.writesDone === 0 && end.writesDone === 0) this.#deps.notify(APPLIED_IN_PARTS);
    }
    const middle = unitStarts[unitStarts.length >> 1] ?? writes.length >> 1;
    await this.#commitBefore(writes, middle);
    await this.commit(writes.slice(middle), end);
  }

  async #commitBefore(writes: readonly StreamWrite[], at: number): Promise<void> {
    if (at > 0) await this.commit(writes.slice(0, at), (writes[at] as StreamWrite).before);
  }

  /** Deletes the keys of failed writes. The batch's later writes were applied, so keys derived from a wrong one are deleted too. */
  async #leaveOutFailed(
    writes: readonly StreamWrite[],
    results: readonly Screened[],
    start: Checkpoint,
    failure: PartlyApplied,
  ): Promise<void> {
    const { writer, selection, skipsUnsupported } = this.#deps;
    if (
      !skipsUnsupported ||
      [...failure.errors].some(([args, reply]) => !isAboutWrite(reply) || !isSkippable({ args }))
    ) {
      await writer.commit([], { phase: "diverged" });
      throw failure;
    }
    const screen = new WriteScreen(selection, start.leftOut);
    const revised = writes.map((write, at) => {
      const reply = results[at]?.writes.map(({ args }) => failure.errors.get(args)).find(Boolean);
      return screen.screen(reply === undefined ? write : refusedWith(write, reply));
    });
    const skips = skipsAmong(writes, revised);
    const { leftOut } = screen;
    try {
      await writer.commit(
        leftOut.map(([database, name]) => ({ database, args: ["DEL", name] })),
        { leftOut, skipped: start.skipped + skips.length },
      );
    } catch (error) {
      await writer.commit([], { phase: "diverged" });
      throw error;
    }
    this.#report(skips);
  }

  #report(skips: readonly Skip[]): void {
    for (const { write, unsupported } of skips) this.#deps.onSkip(commandLabel(write.args), unsupported);
  }
}

interface Skip {
  readonly write: StreamWrite;
  readonly unsupported: string;
}

function skipsAmong(writes: readonly StreamWrite[], results: readonly Screened[]): readonly Skip[] {
  return results.flatMap(({ unsupported }, at) =>
    unsupported === undefined ? [] : { write: writes[at] as StreamWrite, unsupported },
  );
}

function isSkippable({ args: [name = ""] }: Pick<StreamWrite, "args">): boolean {
  return !UNSKIPPABLE.test(name);
}

function refusedWith(write: StreamWrite, reply: string): StreamWrite {
  return { ...write, unsupported: `this write (${reply})` };
}
