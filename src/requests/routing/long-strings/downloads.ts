/**
 * Replaces the references in replies by the long strings that they stand for. A local replica shares its pages. From other nodes the bytes come
 * one piece at a time, so other requests go on in between.
 * @see src/storage/shard/long-strings/references.ts
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { STRING_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { WaitingLine } from "../../../foundation/scheduler/waiting-line.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { PinnedStrings } from "../../../storage/shard/long-strings/pinned-strings.ts";
import {
  hasReference,
  rangeOf,
  referencesIn,
  replaceReferences,
  type StringRange,
} from "../../../storage/shard/long-strings/references.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { ErrorReply, Reply } from "../../../storage/shard/reply.ts";
import type { Consistency, ReplySink, ShardApi } from "../../../storage/shard/shard-api.ts";
import { PagedString } from "../../../storage/store/collections/paged-string.ts";
import { promisedReply } from "../../contracts/promised-reply.ts";

/** The maximum number of bytes that the running and the waiting downloads of one process may amount to. */
const FETCHED_BYTES_MAX = 2 * STRING_BYTES_MAX;

export interface DownloadDeps {
  readonly router: Pick<ShardApi, "read" | "shardOf">;
  readonly clock: Pick<Clock, "defer" | "nowMs">;
  /** Returns the pinned strings of the replica in this process, if there is one. */
  pinsOf(shard: ShardId): PinnedStrings | undefined;
  /** @see TransitBudget.noteStored */
  noteStored(identity: object, isStored: () => boolean): void;
  /** Returns the bytes that concurrent downloads may take. One download of any size is always allowed. */
  freeBytes(): number;
}

/** Sends a read again, with the time that it has left. */
export type Repeat = (timeoutMs: number) => void;

/** Whether the reply to `request` may contain a reference. */
export function mayReturnLongString(request: LogOp | Query | null): boolean {
  switch (request?.type) {
    case "get":
    case "get-many":
    case "get-versioned":
    case "get-range":
    case "get-versioned-range":
    case "get-delete":
    case "get-expire":
      return true;
    case "set":
      return request.returnOld;
    case "uncounted":
      return mayReturnLongString(request.query);
    default:
      return false;
  }
}

export class Downloads {
  readonly #deps: DownloadDeps;
  /** The running downloads, by reference. Concurrent readers of one version share its transfer and its memory. */
  readonly #running = new Map<string, Promise<PagedString | null>>();
  #runningBytes = 0;
  /** The running downloads that wait for memory, and the bytes of the others. */
  readonly #line: WaitingLine;
  #startedBytes = 0;

  constructor(deps: DownloadDeps) {
    this.#deps = deps;
    this.#line = new WaitingLine(deps.clock);
  }

  /** A sink that passes complete replies to `sink`. `repeat` is null for a request that goes through the log. */
  completing(sink: ReplySink, timeoutMs: number, repeat: Repeat | null): ReplySink {
    return new CompletingSink(this, sink, timeoutMs, repeat);
  }

  /** Answers `sink` with `reply` and the strings that it refers to. `timeoutMs` applies to each piece. */
  complete(reply: Reply, timeoutMs: number, sink: ReplySink, repeat: Repeat | null): void {
    const { clock } = this.#deps;
    const deadlineMs = clock.nowMs() + timeoutMs;
    const references = referencesIn(reply);
    const fail = (error: CremaError): void => sink.fail(repeat === null ? appliedWithoutReply(error) : error);
    Promise.all(references.map((each) => this.#stringOf(each, timeoutMs, repeat !== null))).then(
      (strings) => {
        let next = 0;
        if (!strings.includes(null)) sink.reply(replaceReferences(reply, () => strings[next++] ?? null));
        else if (repeat === null || clock.nowMs() >= deadlineMs) fail(versionLost());
        else {
          sink.onLateRead?.();
          repeat(deadlineMs - clock.nowMs());
        }
      },
      fail,
    );
  }

  /** Resolves with null if the version is gone: the key has changed, and the replica that pinned it is no longer asked. */
  async #stringOf(reference: ErrorReply, timeoutMs: number, mayRefuse: boolean): Promise<PagedString | null> {
    const range = rangeOf(reference);
    const pins = this.#pinsOf(range);
    const whole = pins?.find(range);
    if (whole?.length === range.length) {
      pins?.release(range);
      this.#deps.noteStored(whole.identity, () => this.#pinsOf(range)?.isStored(range) === true);
      return whole;
    }
    const shared = this.#running.get(reference.text);
    if (shared !== undefined) return shared;
    if (mayRefuse && this.#runningBytes + range.length > FETCHED_BYTES_MAX)
      throw tooManyBytes(this.#runningBytes + range.length);
    const fetching = this.#fetchInTurn(range, timeoutMs, mayRefuse);
    this.#running.set(reference.text, fetching);
    this.#runningBytes += range.length;
    try {
      return await fetching;
    } finally {
      this.#running.delete(reference.text);
      this.#runningBytes -= range.length;
    }
  }

  #pinsOf({ key }: StringRange): PinnedStrings | undefined {
    return this.#deps.pinsOf(this.#deps.router.shardOf(key));
  }

  /** The reply of a write never waits, because it cannot be repeated once its version is no longer pinned. */
  async #fetchInTurn(range: StringRange, timeoutMs: number, mayWait: boolean): Promise<PagedString | null> {
    const { clock, freeBytes } = this.#deps;
    await new Promise<void>((resolve) => {
      const hasRoom = (): boolean =>
        this.#startedBytes === 0 || this.#startedBytes + range.length <= freeBytes();
      const start = (): void => {
        this.#startedBytes += range.length;
        resolve();
      };
      this.#line.waiters.add({
        sinceMs: clock.nowMs(),
        fits: (isFirst) => !mayWait || (isFirst && hasRoom()),
        start,
      });
      this.#line.advance();
    });
    try {
      return await this.#fetch(range, timeoutMs);
    } finally {
      this.#startedBytes -= range.length;
      this.#line.advance();
    }
  }

  /** Downloads a string from the nearest replica or from the leader. One of these two has created the reference, and pinned that version. */
  async #fetch(range: StringRange, timeoutMs: number): Promise<PagedString | null> {
    const { router, clock } = this.#deps;
    const fetched = new PagedString(range.length);
    // The range names one version, so the age of the replica does not matter.
    let consistency: Consistency = "stale";
    while (fetched.length < range.length) {
      const rest = { start: range.start + fetched.length, length: range.length - fetched.length };
      const query = { type: "string-piece", ...range, ...rest } as const;
      const piece = await promisedReply((sink) =>
        router.read(router.shardOf(range.key), query, consistency, timeoutMs, sink),
      );
      if (typeof piece === "string" && piece !== "") fetched.set(fetched.length, piece);
      else if (consistency === "stale") consistency = "linearizable";
      else return null;
      // A local replica responds at once, so the loop would otherwise never yield.
      await new Promise<void>((resolve) => clock.defer(resolve));
    }
    return fetched;
  }
}

class CompletingSink implements ReplySink {
  readonly #downloads: Downloads;
  readonly #sink: ReplySink;
  readonly #timeoutMs: number;
  readonly #repeat: Repeat | null;

  constructor(downloads: Downloads, sink: ReplySink, timeoutMs: number, repeat: Repeat | null) {
    this.#downloads = downloads;
    this.#sink = sink;
    this.#timeoutMs = timeoutMs;
    this.#repeat = repeat;
  }

  get origin(): object | undefined {
    return this.#sink.origin;
  }

  get batching(): ReplySink["batching"] {
    return this.#sink.batching;
  }

  reply(value: Reply): void {
    if (hasReference(value)) this.#downloads.complete(value, this.#timeoutMs, this.#sink, this.#repeat);
    else this.#sink.reply(value);
  }

  fail(error: CremaError): void {
    this.#sink.fail(error);
  }

  onLateRead(): void {
    this.#sink.onLateRead?.();
  }
}

function versionLost(): CremaError {
  return new CremaError("CREMA_TIMEOUT", "the key and its replicas changed while its value was being read", {
    retryable: true,
  });
}

function tooManyBytes(bytes: number): CremaError {
  const message = `reads would fetch ${bytes} bytes of long strings at once, and at most ${FETCHED_BYTES_MAX} are allowed`;
  return new CremaError("CREMA_BUSY", message, { retryable: true });
}

function appliedWithoutReply(cause: CremaError): CremaError {
  const message = `the request was applied, but a long string in its reply was lost: ${cause.message}`;
  return new CremaError("CREMA_TIMEOUT", message, { ambiguous: true, cause });
}
