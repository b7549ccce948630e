/**
 * The requests of one `getOrSet` or `getOrSetMany` call. Keys are binary. A load can outlast a split or a merge, so the shard of a key is
 * looked up only when a request is sent. Copying a {@link Located} would fix its shard; use {@link stepAt} and {@link versionAt} instead.
 */
import type { ShardId } from "../../../foundation/base/ids.ts";
import { promisedReply, throwFaults } from "../../../requests/contracts/promised-reply.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type {
  Consistency,
  ReplySink,
  TransactionCondition,
  TransactionStep,
} from "../../../storage/shard/shard-api.ts";
import { readUnordered } from "../../../storage/shard/shard-api.ts";
import { type FoundValue, foundOrNull } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";

export type StepCommand = NonNullable<TransactionStep["command"]>;
export type StepQuery = NonNullable<TransactionStep["query"]>;

/** A key and the shard that holds it. */
export interface Located {
  readonly shard: ShardId;
  readonly key: string;
}

/** A step of a transaction whose shard has not been looked up yet. */
export interface LocatedStep {
  readonly at: Located;
  readonly command: StepCommand;
}

/** A condition of a transaction whose shard has not been looked up yet. */
export interface LocatedCondition extends Pick<TransactionCondition, "version" | "ticket"> {
  readonly at: Located;
}

class KeyLocation implements Located {
  readonly key: string;
  readonly #routingKey: string;
  readonly #source: DataSource;

  constructor(source: DataSource, key: string, routingKey: string) {
    this.key = key;
    this.#routingKey = routingKey;
    this.#source = source;
  }

  get shard(): ShardId {
    return this.#source.router.shardOf(this.#routingKey);
  }
}

/** The maximum number of outstanding requests of one call. */
const OUTSTANDING_MAX = 1_000;

export class LoadRequests {
  readonly source: DataSource;
  readonly #timeoutMs: number;
  readonly #queued: (() => void)[] = [];
  #nextQueued = 0;
  #outstanding = 0;

  /** `timeoutMs` limits each request; undefined: the default of the node or client. */
  constructor(source: DataSource, timeoutMs: number | undefined) {
    this.source = source;
    this.#timeoutMs = timeoutMs ?? source.cache.requestTimeoutMs;
  }

  /** Locates `key` on the shard of `routingKey`. Throws CREMA_KEY_INVALID and CREMA_NOT_READY. */
  locate(key: string, routingKey = key): Located {
    // This call only validates the key.
    this.source.cache.shardOf(key);
    return new KeyLocation(this.source, key, routingKey);
  }

  read(
    at: Located,
    query: StepQuery,
    consistency: Consistency = "linearizable",
    isAuxiliary = false,
  ): Promise<Reply> {
    return this.#send(
      (sink) =>
        readUnordered(this.source.cache.requests, at.shard, query, consistency, this.#timeoutMs, sink),
      isAuxiliary,
    );
  }

  async lookUp(at: Located): Promise<FoundValue | null> {
    return foundOrNull(await this.read(at, { type: "get-versioned", key: at.key }));
  }

  /** As {@link lookUp}, for an internal key. The read does not count as a cache hit or miss. */
  async inspect(at: Located, consistency?: Consistency): Promise<FoundValue | null> {
    const query = { type: "uncounted", query: { type: "get-versioned", key: at.key } } as const;
    return foundOrNull(await this.read(at, query, consistency, true));
  }

  /** Writes an internal key, such as a guard. */
  write(at: Pick<Located, "shard">, command: StepCommand): Promise<Reply> {
    return this.#send(
      (sink) => this.source.cache.requests.write(at.shard, command, this.#timeoutMs, sink),
      true,
    );
  }

  /** The replies to `steps`; null if a condition does not hold. Rejects if a step is refused. */
  async transact(
    steps: readonly LocatedStep[],
    conditions: readonly LocatedCondition[] = [],
  ): Promise<readonly Reply[] | null> {
    const { requests } = this.source.cache;
    const isRenewal = steps.every(({ command }) => command.type === "expire");
    const reply = await this.#send(
      (sink) =>
        requests.transact(steps.map(routedStep), conditions.map(routedCondition), this.#timeoutMs, sink),
      isRenewal,
    );
    return reply === null ? null : throwFaults(reply as readonly Reply[]);
  }

  #send(start: (sink: ReplySink) => void, isAuxiliary: boolean): Promise<Reply> {
    if (this.#outstanding === OUTSTANDING_MAX)
      return new Promise<void>((resolve) => this.#queued.push(resolve)).then(() =>
        this.#start(start, isAuxiliary),
      );
    this.#outstanding++;
    return this.#start(start, isAuxiliary);
  }

  /** Starts a request that already counts as outstanding. */
  #start(start: (sink: ReplySink) => void, isAuxiliary: boolean): Promise<Reply> {
    return promisedReply((caller) => {
      try {
        start({
          isAuxiliary,
          reply: (reply) => {
            this.#sendNext();
            caller.reply(reply);
          },
          fail: (error) => {
            this.#sendNext();
            caller.fail(error);
          },
        });
      } catch (error) {
        this.#sendNext();
        throw error;
      }
    });
  }

  #sendNext(): void {
    const next = this.#queued[this.#nextQueued];
    if (next === undefined) {
      this.#outstanding--;
      this.#queued.length = 0;
      this.#nextQueued = 0;
    } else {
      this.#nextQueued++;
      next();
    }
  }
}

export function stepAt(at: Located, command: StepCommand): LocatedStep {
  return { at, command };
}

/** Returns the condition that the key at `at` has `version`. */
export function versionAt(at: Located, version: number): LocatedCondition {
  return { at, version };
}

/** Looks the shard up once. The router relies on the shards of a request staying the same after it has accepted it. */
export function routedStep({ at, command }: LocatedStep): TransactionStep {
  return { shard: at.shard, command, query: null };
}

function routedCondition({ at, ...condition }: LocatedCondition): TransactionCondition {
  return { shard: at.shard, key: at.key, ...condition };
}
