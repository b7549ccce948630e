/**
 * Answers that go through very many members. They are worked out a few pieces in each turn of the event loop, all at the
 * same pace, so that a short one does not wait behind a long one, and everybody else is served in between.
 */

import type { Clock } from "../../foundation/ports/clock.ts";
import type { TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import type { AttemptSink } from "../../requests/contracts/attempt.ts";
import type { IncrementalQuery } from "../../storage/shard/execution/incremental-query.ts";

/** A piece takes about a millisecond. */
const PIECES_PER_TURN = 4;

interface UnderWay {
  readonly answer: IncrementalQuery;
  readonly sink: AttemptSink;
}

export class IncrementalQueries {
  readonly #clock: Clock;
  readonly #turns: TurnNotes;
  #underWay: UnderWay[] = [];
  #isAwaited = false;

  constructor(clock: Clock, turns: TurnNotes) {
    this.#clock = clock;
    this.#turns = turns;
  }

  add(answer: IncrementalQuery, sink: AttemptSink): void {
    this.#underWay.push({ answer, sink });
    this.#awaitTurn();
  }

  /** The node closes: nobody is answered any more. */
  close(): void {
    for (const { answer } of this.#underWay) answer.close();
    this.#underWay = [];
  }

  #awaitTurn(): void {
    if (this.#isAwaited || this.#underWay.length === 0) return;
    this.#isAwaited = true;
    this.#clock.defer(() => {
      this.#isAwaited = false;
      this.#turn();
      this.#awaitTurn();
    });
  }

  #turn(): void {
    for (let left = PIECES_PER_TURN; left > 0; left--) {
      const next = this.#underWay.shift();
      if (next === undefined) return;
      this.#turns.begins("query", "of many members");
      const reply = next.answer.next();
      if (reply === undefined) this.#underWay.push(next);
      else next.sink.answered(reply, next.answer.index);
    }
  }
}
