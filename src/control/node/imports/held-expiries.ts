/**
 * Finds the expiry times that an import holds, on keys and hash fields of all shards, and takes their shift back. Clients may write
 * meanwhile, so a time is changed only if its key is still as it was read.
 */
import { DATABASES, nameIn } from "../../../foundation/base/databases.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { released, SHIFT_MS } from "../../../foundation/base/import-keys.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { TransactionCondition } from "../../../storage/shard/shard-api.ts";
import type { SingleOp } from "../../../storage/shard/transactions/step.ts";

const TIMEOUT_MS = 5_000;
const KEYS_PER_PAGE = 256;
const FIELDS_PER_PAGE = 200;

/** The held times of one key: its own, or those of one page of its fields. */
export interface HeldExpiry {
  /** The earliest of their real times, in milliseconds since 1970. */
  readonly dueAtMs: number;
  /** Stores the real times. Resolves false, with no effect, if the key has changed. */
  release(): Promise<boolean>;
}

export class HeldExpiries {
  readonly #router: RequestApi;
  readonly #includesFields: boolean;

  constructor(router: RequestApi, includesFields: boolean) {
    this.#router = router;
    this.#includesFields = includesFields;
  }

  /** Yields the held times page by page. A page must have been released, if at all, before the next is requested. */
  async *pages(): AsyncGenerator<readonly HeldExpiry[], void> {
    for (const shard of this.#router.shardMap.ids) {
      for (let database = 0; database < DATABASES; database++) {
        const count = await this.#read(shard, { type: "of-database", database, query: { type: "count" } });
        if (count === 0) continue;
        for await (const keys of this.#scan(shard, database, {})) yield await this.#ofKeys(shard, keys);
        if (!this.#includesFields) continue;
        for await (const keys of this.#scan(shard, database, { kind: "hash" }))
          yield* this.#ofHashes(shard, keys);
      }
    }
  }

  async *#scan(
    shard: ShardId,
    database: number,
    filter: { kind?: string },
  ): AsyncGenerator<readonly string[], void> {
    let position = 0;
    do {
      const query = { type: "scan", position, count: KEYS_PER_PAGE, pattern: null, ...filter } as const;
      const [next, keys] = (await this.#read(shard, { type: "of-database", database, query })) as [
        number,
        string[],
      ];
      position = next;
      if (keys.length > 0) yield keys.map((key) => nameIn(database, key));
    } while (position !== 0);
  }

  async #ofKeys(shard: ShardId, keys: readonly string[]): Promise<readonly HeldExpiry[]> {
    const states = (await this.#read(shard, {
      type: "versions",
      keys,
      withExpiry: true,
    })) as readonly number[];
    const found = keys.map(async (key, at): Promise<readonly HeldExpiry[]> => {
      const [version = 0, expiresAtMs = 0] = states.slice(2 * at, 2 * at + 2);
      // Machine time has another origin than the wall clock, but is far closer to it than the shift.
      if (expiresAtMs < SHIFT_MS / 2) return [];
      const expiry = (await this.#read(shard, { type: "expiry", key })) as number | [number];
      const atMs = Array.isArray(expiry) ? expiry[0] : this.#wallMs + expiry;
      const dueAtMs = released(atMs);
      if (dueAtMs === atMs) return [];
      const release = (): Promise<boolean> =>
        this.#commit({ shard, key, version, expiresAtMs }, [
          { type: "expire", key, ttlMs: dueAtMs - this.#wallMs, momentMs: dueAtMs, condition: "always" },
        ]);
      return [{ dueAtMs, release }];
    });
    return (await Promise.all(found)).flat();
  }

  /** Reads one page of each hash at a time. */
  async *#ofHashes(shard: ShardId, keys: readonly string[]): AsyncGenerator<readonly HeldExpiry[], void> {
    for (let open = keys.map((key) => ({ key, cursor: "0" })); open.length > 0;) {
      const pages = await Promise.all(open.map(({ key, cursor }) => this.#ofFields(shard, key, cursor)));
      yield pages.flatMap(({ held }) => held ?? []);
      open = pages.filter(({ cursor }) => cursor !== "0");
    }
  }

  async #ofFields(
    shard: ShardId,
    key: string,
    from: string,
  ): Promise<{ readonly key: string; readonly cursor: string; readonly held: HeldExpiry | null }> {
    const call = (...args: string[]): Promise<Reply> => this.#read(shard, { type: "call", args });
    const [version = 0] = (await this.#read(shard, { type: "versions", keys: [key] })) as readonly number[];
    const page = await call("HSCAN", key, from, "COUNT", `${FIELDS_PER_PAGE}`, "NOVALUES");
    const [cursor, fields] = page as [string, string[]];
    const ttls = fields.length === 0 ? [] : await call("HPTTL", key, "FIELDS", `${fields.length}`, ...fields);
    const nowMs = this.#wallMs;
    const times = (ttls as readonly number[]).flatMap((ttlMs, at) => {
      const dueAtMs = released(nowMs + ttlMs);
      return dueAtMs === nowMs + ttlMs ? [] : [{ field: fields[at] as string, dueAtMs }];
    });
    const release = (): Promise<boolean> =>
      this.#commit(
        { shard, key, version },
        times.map(({ field, dueAtMs }) => ({
          type: "call",
          args: ["HPEXPIRE", key, `${Math.max(0, dueAtMs - this.#wallMs)}`, "FIELDS", "1", field],
        })),
      );
    const dueAtMs = Math.min(...times.map((time) => time.dueAtMs));
    return { key, cursor: String(cursor), held: times.length === 0 ? null : { dueAtMs, release } };
  }

  get #wallMs(): number {
    return Math.floor(this.#router.wallMs());
  }

  #read(shard: ShardId, query: Query): Promise<Reply> {
    return promisedReply((sink) => this.#router.read(shard, query, "linearizable", TIMEOUT_MS, sink));
  }

  async #commit(condition: TransactionCondition, commands: readonly SingleOp[]): Promise<boolean> {
    const steps = commands.map((command) => ({ shard: condition.shard, command, query: null }));
    return (
      (await promisedReply((sink) => this.#router.transact(steps, [condition], TIMEOUT_MS, sink))) !== null
    );
  }
}
