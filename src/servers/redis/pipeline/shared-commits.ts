/**
 * Commits pipelines that change shards at nearly every request. One wave for each request would cost as many round trips, whereas a
 * transaction takes three, and no client can see its steps out of order. The runs of all connections share one transaction at a time, so
 * they do not wait for each other's key locks. If the transaction is refused, its requests run one by one and get their own outcomes.
 * @see docs/decisions/0083-order-across-shards.md
 */

import { knownShardMap } from "../../../execution/commands/shared/scatter-gather.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { RecordedSteps } from "../transactions/recorded-steps.ts";

/** A transaction takes no further run once it has this many steps, or this many bytes of arguments. */
const STEPS_TARGET = 1_000;
const BYTES_TARGET = 1024 * 1024;
/** The next transaction waits this long for the last one, which may be waiting for a shard that its own runs do not use. */
const PATIENCE_MS = 500;

/** Consecutive requests of one connection that have started, and whose operations `steps` has recorded. */
export interface Run {
  readonly steps: RecordedSteps;
  /** The layout by which the steps are addressed. */
  readonly map: ShardMap;
  readonly bytes: number;
  /** @see ReplySink.spanningRequests */
  readonly spanningRequests: readonly (readonly TransactionStep[])[];
  /** Runs the requests one by one. None of them has had an effect. */
  runSingly(): void;
  /** Fails the requests, whose writes may have been applied. */
  fail(error: CremaError): void;
}

export class SharedCommits {
  readonly #shardApi: RequestApi;
  readonly #clock: Pick<Clock, "defer" | "setTimer">;
  readonly #timeoutMs: number;
  /** Each connection has one run at most, which bounds this queue. */
  readonly #waiting: Run[] = [];
  /** Ends the wait for the transaction in flight. It is null if there is none to wait for. */
  #patience: Timer | null = null;
  #isDue = false;

  constructor(shardApi: RequestApi, clock: Pick<Clock, "defer" | "setTimer">, timeoutMs: number) {
    this.#shardApi = shardApi;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  add(run: Run): void {
    this.#waiting.push(run);
    this.#commitSoon();
  }

  #commitSoon(): void {
    if (this.#isDue || this.#patience !== null || this.#waiting.length === 0) return;
    this.#isDue = true;
    this.#clock.defer(() => {
      this.#isDue = false;
      const runs = this.#takeRuns();
      if (runs.length > 0) this.#commit(runs);
    });
  }

  #takeRuns(): readonly Run[] {
    const map = knownShardMap(this.#shardApi);
    const runs: Run[] = [];
    let steps = 0;
    let bytes = 0;
    while (this.#waiting.length > 0 && steps < STEPS_TARGET && bytes < BYTES_TARGET) {
      const run = this.#waiting.shift() as Run;
      if (run.map !== map) {
        run.runSingly();
        continue;
      }
      runs.push(run);
      steps += run.steps.steps.length;
      bytes += run.bytes;
    }
    return runs;
  }

  #commit(runs: readonly Run[]): void {
    const goOn = (): void => {
      if (this.#patience !== patience) return;
      patience.cancel();
      this.#patience = null;
      this.#commitSoon();
    };
    const patience = this.#clock.setTimer(PATIENCE_MS, goOn);
    this.#patience = patience;
    const steps = runs.flatMap((run) => run.steps.steps);
    this.#shardApi.transact(steps, [], this.#timeoutMs, {
      spanningRequests: runs.flatMap((run) => run.spanningRequests),
      reply(replies) {
        if (Array.isArray(replies)) answer(runs, replies);
        else for (const run of runs) run.runSingly();
        goOn();
      },
      fail(error) {
        for (const run of runs)
          if (error.ambiguous) run.fail(error);
          else run.runSingly();
        goOn();
      },
    });
  }
}

function answer(runs: readonly Run[], replies: readonly Reply[]): void {
  let start = 0;
  for (const { steps } of runs) {
    const end = start + steps.steps.length;
    steps.answer(replies.slice(start, end));
    start = end;
  }
}
