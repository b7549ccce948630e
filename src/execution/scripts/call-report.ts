/** What the commands of a script have come to. The node that was asked tells it in its figures, and to clients that watch. */

import { COMMAND_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { hasToldEnough } from "../commands/replies/script-reply.ts";

/** Errors of one script that are told apart. */
const ERRORS_MAX = 100;
/** The least that an argument takes in a reply. */
const ARGUMENT_BYTES = 2;

/** `rejected`: before it was looked at. */
export type CallOutcome = "ok" | "rejected" | "failed";

const OUTCOMES: readonly CallOutcome[] = ["ok", "rejected", "failed"];

/** How often each command was used, as text. One serves all runs of a script, because most come to the same as the one before. */
export class CallCounts {
  /** In the order of their first use. The lists are used again: only `#used` names are of this run. */
  readonly #names: string[] = [];
  /** Of each name, how many have come to each of {@link OUTCOMES}. */
  readonly #counts: number[] = [];
  #used = 0;
  /** What the last text was made of. */
  #toldNames: readonly string[] = [];
  #toldCounts: readonly number[] = [];
  #told = "";

  /** Begins anew. */
  reset(): void {
    this.#used = 0;
  }

  /** `name`: of a command that there is, so that there are not many. */
  note(name: string, outcome: CallOutcome): void {
    let at = 0;
    while (at < this.#used && this.#names[at] !== name) at++;
    const first = at * OUTCOMES.length;
    if (at === this.#used) {
      this.#names[this.#used++] = name;
      for (let each = 0; each < OUTCOMES.length; each++) this.#counts[first + each] = 0;
    }
    (this.#counts[first + (outcome === "ok" ? 0 : OUTCOMES.indexOf(outcome))] as number)++;
  }

  /** As `countsOf` reads it; empty: there was none. */
  get text(): string {
    let isTold = this.#used === this.#toldNames.length;
    for (let at = 0; isTold && at < this.#toldNames.length; at++)
      isTold = this.#names[at] === this.#toldNames[at];
    for (let at = 0; isTold && at < this.#toldCounts.length; at++)
      isTold = this.#counts[at] === this.#toldCounts[at];
    if (!isTold) {
      this.#toldNames = this.#names.slice(0, this.#used);
      this.#toldCounts = this.#counts.slice(0, this.#used * OUTCOMES.length);
      const counts = this.#counts;
      this.#told = this.#toldNames
        .map((name, at) => {
          const first = at * OUTCOMES.length;
          return `${name} ${counts[first]} ${counts[first + 1]} ${counts[first + 2]}`;
        })
        .join(" ");
    }
    return this.#told;
  }
}

export class CallReport {
  readonly counts: CallCounts;
  #errors: string[] | null = null;
  /** null: only the figures are wanted. */
  readonly calls: Reply[] | null;
  #bytes = 0;
  #arguments = 0;

  constructor(counts: CallCounts, tellsCalls: boolean) {
    this.counts = counts;
    counts.reset();
    this.calls = tellsCalls ? [] : null;
  }

  /** Nothing was called. */
  get isEmpty(): boolean {
    return this.counts.text === "" && this.#errors === null;
  }

  /** Records an error that the script was told. */
  noteError(error: string): void {
    this.#errors ??= [];
    if (this.#errors.length < ERRORS_MAX) this.#errors.push(error);
  }

  /** Records a command for the clients that watch, if there are any. */
  noteCall(args: readonly string[]): void {
    if (this.calls === null || hasToldEnough(this.calls.length, this.#bytes)) return;
    for (const arg of args) this.#bytes += arg.length;
    this.#arguments += args.length;
    // Arguments of a rejected command can have any size. What a reply cannot carry is left out.
    if (this.#bytes + this.#arguments * ARGUMENT_BYTES <= COMMAND_BYTES_MAX) this.calls.push(args);
  }

  /** First words of the errors, in one text; empty: there was none. `failure`: the error that the script itself ends with, which is counted by whoever answers it. */
  errorWords(failure: string | null): string {
    if (this.#errors === null) return "";
    const isPassedOn = failure?.startsWith(this.#errors.at(-1) ?? "") === true;
    const errors = isPassedOn ? this.#errors.slice(0, -1) : this.#errors;
    return errors.map((text) => text.split(" ", 1)[0] ?? "").join(" ");
  }
}
