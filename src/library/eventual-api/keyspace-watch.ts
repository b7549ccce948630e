/**
 * Changes of an eventual keyspace as they reach this node, for `for await`. What is not read waits, up to a limit; who falls behind is told so by an error, and nobody else
 * waits for it.
 */
import {
  type AbortSignalLike,
  addAbortListener,
  removeAbortListener,
} from "../../foundation/base/abort-signal.ts";
import { BoundedQueue } from "../../foundation/base/bounded-queue.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Backlog, Backlogs, Parcel } from "../../foundation/scheduler/backlogs.ts";
import type { Replica } from "../../keyspaces/eventual/replica.ts";

/** Changes that may be left unread. */
const UNREAD_MAX = 16_384;

/** Binary; `value` null: the key was deleted, or has ended. */
export type BinaryChange = readonly [key: string, value: string | null];

interface Unread {
  readonly change: BinaryChange;
  readonly parcel: Parcel;
}

/** The memory of an unread change, without its key and value. */
const CHANGE_BYTES = 128;
/** The parcel of each record, so that a value counts once for all its watchers. */
const parcels = new WeakMap<object, Parcel>();

interface Waiting {
  resolve(result: IteratorResult<BinaryChange, undefined>): void;
  reject(error: CremaError): void;
}

export class KeyspaceWatch implements AsyncIterableIterator<BinaryChange, undefined> {
  readonly #unread = new BoundedQueue<Unread>(UNREAD_MAX);
  readonly #backlog: Backlog;
  readonly #stop: () => void;
  #waiting: Waiting | null = null;
  #isEnded = false;
  #error: CremaError | null = null;

  /** `id`: of the collection. Ends when the replica is closed, and with `signal`. */
  constructor(
    replica: Replica,
    id: string,
    prefix: string,
    signal: AbortSignalLike | null,
    backlogs: Backlogs,
  ) {
    this.#backlog = backlogs.open(() =>
      this.#fail(
        "the unread changes of this process have reached their limit, and this watcher is the slowest",
      ),
    );
    const forget = replica.listen(
      (collection, key, now, before) => {
        if (collection.id !== id || !key.startsWith(prefix)) return;
        // Neither a record that moved to its owners nor a purged tombstone is a deletion.
        if (now === undefined && (collection.isReleasing || before?.value === null)) return;
        this.#hear([key, now?.value ?? null], now);
      },
      () => this.#end(),
    );
    const onAbort = (): void => this.#end();
    addAbortListener(signal, onAbort);
    this.#stop = () => {
      forget();
      removeAbortListener(signal, onAbort);
    };
    if (signal?.aborted === true) this.#end();
  }

  next(): Promise<IteratorResult<BinaryChange, undefined>> {
    const change = this.#shift();
    if (change !== undefined) return Promise.resolve({ done: false, value: change });
    const error = this.#error;
    this.#error = null;
    if (error !== null) return Promise.reject(error);
    if (this.#isEnded) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
    });
  }

  return(): Promise<IteratorResult<BinaryChange, undefined>> {
    this.#discard();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #hear(change: BinaryChange, record: object = change): void {
    const waiting = this.#waiting;
    this.#waiting = null;
    if (waiting !== null) {
      waiting.resolve({ done: false, value: change });
      return;
    }
    const [key, value] = change;
    const parcel = parcels.get(record) ?? {
      bytes: CHANGE_BYTES + key.length + (value?.length ?? 0),
      holders: 0,
    };
    parcels.set(record, parcel);
    if (this.#unread.push({ change, parcel })) this.#backlog.add(parcel);
    else this.#fail(`the watcher is ${UNREAD_MAX} changes behind`);
  }

  #shift(): BinaryChange | undefined {
    const unread = this.#unread.shift();
    if (unread !== undefined) this.#backlog.remove(unread.parcel);
    return unread?.change;
  }

  #fail(message: string): void {
    this.#error = new CremaError("CREMA_WATCH_LAGGED", message, { retryable: true });
    this.#discard();
  }

  #discard(): void {
    while (this.#unread.size > 0) this.#shift();
    this.#end();
  }

  #end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#stop();
    this.#waiting?.resolve({ done: true, value: undefined });
    this.#waiting = null;
  }
}
