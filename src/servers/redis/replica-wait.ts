/** A `WAIT` or `WAITAOF` for more replicas than a majority has. Its client is blocked while the leaders are polled. */
import type { Timer } from "../../foundation/ports/clock.ts";
import type { WaitingCall } from "../../storage/shard/shard-api.ts";
import type { Request } from "./request.ts";

/** The pause between two polls doubles within these bounds. */
const POLL_MS = Object.freeze({ min: 1, max: 100 });
/** A timer of Node.js cannot wait for longer, so a longer timeout counts as none. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export interface ReplicaWaitOptions {
  readonly wanted: number;
  /** The number of replicas that are known to have the writes. */
  readonly known: number;
  /** The time since the request's arrival after which it is answered; 0: never. */
  readonly timeoutMs: number;
  answer(replicas: number): void;
}

export class ReplicaWait implements WaitingCall {
  readonly #request: Request;
  readonly #options: ReplicaWaitOptions;
  readonly #beganMs: number;
  /** By shard: an index that is not below any write of the connection. */
  #targets: number[] = [];
  #replicas: number;
  #deadline: Timer | null = null;
  #pause: Timer | null = null;
  #isOver = false;

  constructor(request: Request, options: ReplicaWaitOptions) {
    this.#request = request;
    this.#options = options;
    this.#replicas = options.known;
    this.#beganMs = request.client.services.clock.nowMs();
  }

  begin(): void {
    const { client, startedMs } = this.#request;
    const { timeoutMs } = this.#options;
    if (timeoutMs > 0 && timeoutMs <= TIMER_MS_MAX)
      this.#deadline = client.services.clock.setTimer(
        Math.max(0, startedMs + timeoutMs - this.#beganMs),
        () => this.stop(),
      );
    client.unblockedWith = null;
    client.waiting = this;
    client.waitingRequest = this.#request;
    this.#poll(POLL_MS.min);
    client.connection.onBlocked();
  }

  stop(): void {
    const request = this.#request;
    const { unblockedWith } = request.client;
    this.#end(() =>
      unblockedWith === null ? this.#options.answer(this.#replicas) : request.refuse(unblockedWith),
    );
  }

  leave(): boolean {
    this.#isOver = true;
    this.#deadline?.cancel();
    this.#pause?.cancel();
    return true;
  }

  #end(answer: () => void): void {
    if (this.#isOver) return;
    this.leave();
    const { client } = this.#request;
    this.#request.waitedMs = client.services.clock.nowMs() - this.#beganMs;
    client.waitEnded(answer);
  }

  #poll(pauseMs: number): void {
    const { admin, clock } = this.#request.client.services;
    admin.replicaProgress().then(
      (shards) => {
        if (this.#isOver) return;
        // A split or merge has moved the writes to other logs.
        if (shards.length !== this.#targets.length)
          this.#targets = shards.map(() => Number.POSITIVE_INFINITY);
        const counts = shards.map((progress, shard) => {
          if (progress === null) return 0;
          const target = Math.min(this.#targets[shard] as number, progress.lastIndex);
          this.#targets[shard] = target;
          return progress.matches.filter((match) => match >= target).length;
        });
        this.#replicas = Math.max(this.#replicas, Math.min(...counts));
        if (this.#replicas >= this.#options.wanted) this.stop();
        else this.#pause = clock.setTimer(pauseMs, () => this.#poll(Math.min(POLL_MS.max, 2 * pauseMs)));
      },
      (error: unknown) => this.#end(() => this.#request.threw(error)),
    );
  }
}
