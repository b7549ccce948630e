/** The parent process passes a worker's call to other workers, and their answers back. All workers receive calls in one order. */
import { PendingCalls } from "../../../foundation/scheduler/pending-calls.ts";
import type { ToParent, ToWorker } from "./messages.ts";

/** A worker that is busy for longer still gets the call, but the caller no longer waits for it. */
const ANSWER_TIMEOUT_MS = 3_000;

export interface RelayedWorker {
  readonly number: number;
  send(message: ToWorker): void;
}

interface OpenCall {
  readonly waiting: Set<RelayedWorker>;
  readonly answers: [number, unknown][];
  readonly finish: () => void;
}

export class CallRelay {
  readonly #open = new PendingCalls<OpenCall>();

  ask(
    from: RelayedWorker,
    call: Extract<ToParent, { type: "ask" }>,
    workers: readonly RelayedWorker[],
  ): void {
    const { to, name, params } = call;
    const asked = workers.filter(
      (worker) => to === "all" || (to === "others" ? worker !== from : worker.number === to),
    );
    const id = this.#open.nextId();
    const answers: [number, unknown][] = [];
    const finish = (): void => {
      this.#open.take(id);
      from.send({ type: "answers", id: call.id, answers: answers.sort(([left], [right]) => left - right) });
    };
    const timer = setTimeout(finish, ANSWER_TIMEOUT_MS);
    this.#open.add(id, { waiting: new Set(asked), answers, finish }, { cancel: () => clearTimeout(timer) });
    for (const worker of asked) worker.send({ type: "question", id, name, params });
    if (asked.length === 0) finish();
  }

  answered(by: RelayedWorker, id: number, result: unknown): void {
    const call = this.#open.get(id);
    if (call === undefined || !call.waiting.delete(by)) return;
    if (result !== undefined) call.answers.push([by.number, result]);
    if (call.waiting.size === 0) call.finish();
  }

  exited(worker: RelayedWorker): void {
    for (const [id] of this.#open.entries()) this.answered(worker, id, undefined);
  }
}
