/**
 * KEYS: every key that matches a glob, as of one moment. It looks at some thousand keys at a time, so that nobody else waits for it, and
 * refuses to answer in part: what is too much for one reply is SCAN's work.
 *
 * A shard lists its keys in the order of their creation. If one has changed during the walk, a transaction therefore needs to list only the
 * youngest keys of each shard, and to find out which of the older matches still exist.
 */

import { nameIn } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { TransactionStep } from "../../../storage/shard/shard-api.ts";
import type { CommandContext } from "../command-context.ts";
import { inDatabase } from "../database-arguments.ts";
import { defineCommand, NO_KEYS } from "../define-command.ts";
import { plainForm, replyArray, replyNumber } from "../replies/reply-forms.ts";
import { commitSteps, needsSnapshot, readWhileUnchanged } from "../shared/cross-shard.ts";
import { gather, gatherAll, sumOf } from "../shared/scatter-gather.ts";

/** Keys in one answer. */
const KEYS_REPLY_MAX = 1_000_000;
/** Bytes of them. */
const KEYS_REPLY_BYTES_MAX = 64 * 1024 * 1024;
/** Keys looked at in one turn of the event loop. */
const LOOKED_AT_ONCE = 5_000;
/** The transaction looks at this many young keys of a shard. If there are more, the walk goes on, and another transaction follows. */
const YOUNG_KEYS_MAX = 20_000;
const TRANSACTIONS_MAX = 8;
const TOO_MANY = `ERR more than ${KEYS_REPLY_MAX} keys match, use SCAN`;

export const KEYS = defineCommand({
  name: "keys",
  executes: "node",
  arity: 2,
  flags: ["readonly"],
  keys: NO_KEYS,
  family: "keyspace",
  order: "alone",
  group: "generic",
  categories: ["keyspace", "dangerous"],
  syntax: "pattern",
  summary: "Returns all key names that match a pattern.",
  differences: "Refused if more than 1,000,000 keys or 64 MiB match.",
  listsKeys: true,
  run(context) {
    if (context.arg(1) !== "*") {
      new KeysWalk(context).begin();
      return;
    }
    // All keys are counted sooner than listed.
    const count = inDatabase(context, { type: "count" });
    gatherAll(context, count, (counts) =>
      sumOf(counts) > KEYS_REPLY_MAX ? context.refuse(TOO_MANY) : new KeysWalk(context).begin(),
    );
  },
});

/** What the walk has found in one shard. */
interface Listing {
  readonly shard: ShardId;
  /** The position at which the last page begins. */
  position: number;
  /** The matches before that position. A key that is replaced meanwhile may be listed again. */
  readonly older: Set<string>;
  /** The matches on the last page. */
  youngest: readonly string[];
}

class KeysWalk {
  readonly #context: CommandContext;
  readonly #shardMap: ShardMap;
  readonly #listings: readonly Listing[];
  #count = 0;
  #bytes = 0;
  #transactions = 0;

  constructor(context: CommandContext) {
    this.#context = context;
    this.#shardMap = context.shardApi.shardMap;
    this.#listings = this.#shardMap.ids.map((shard) => ({
      shard,
      position: 0,
      older: new Set(),
      youngest: [],
    }));
  }

  begin(): void {
    const context = this.#context;
    if (!needsSnapshot(context)) {
      this.#walk(0, () => this.#answer());
      return;
    }
    readWhileUnchanged(context, (check) =>
      this.#walk(0, () => {
        const isOnePage = this.#listings.length === 1 && this.#listings[0]?.position === 0;
        if (isOnePage) this.#answer();
        else check((isUnchanged) => (isUnchanged ? this.#answer() : this.#commit()));
      }),
    );
  }

  /** Reads the shards from the one at `at` on, each from its position to its end. */
  #walk(at: number, done: () => void): void {
    const context = this.#context;
    const listing = this.#listings[at] as Listing;
    const query = this.#scanFrom(listing.position, LOOKED_AT_ONCE);
    gather(
      context,
      [listing.shard],
      (shard, sink) => context.shardApi.read(shard, query, context.consistency, context.timeoutMs, sink),
      ([page = null]) => {
        if (this.#restartIfMoved()) return;
        const next = this.#take(listing, page) ? at + 1 : at;
        if (context.settled) return;
        if (next === this.#listings.length) done();
        else context.later(() => this.#walk(next, done));
      },
    );
  }

  /** Adds a page to `listing`, and returns whether it is the last. Refuses the request if the reply would be too large. */
  #take(listing: Listing, page: Reply): boolean {
    const [next, found] = replyArray(page);
    const keys = replyArray(found ?? []) as readonly string[];
    const position = replyNumber(next);
    this.#add(listing.youngest, -1);
    const added = listing.older.size === 0 ? keys : keys.filter((key) => !listing.older.has(key));
    this.#add(added, 1);
    listing.youngest = position === 0 ? added : [];
    if (position !== 0) {
      listing.position = position;
      for (const key of added) listing.older.add(key);
    }
    if (this.#count > KEYS_REPLY_MAX) this.#context.refuse(TOO_MANY);
    else if (this.#bytes > KEYS_REPLY_BYTES_MAX)
      this.#context.refuse(`ERR the keys that match have more than ${KEYS_REPLY_BYTES_MAX} bytes, use SCAN`);
    return position === 0;
  }

  #add(keys: readonly string[], sign: 1 | -1): void {
    this.#count += sign * keys.length;
    for (const key of keys) this.#bytes += sign * key.length;
  }

  /** Reads the last pages again, and checks the older matches, at one moment on all shards. */
  #commit(): void {
    const context = this.#context;
    if (this.#restartIfMoved()) return;
    if (++this.#transactions > TRANSACTIONS_MAX) {
      const message = "keys were created faster than they could be listed; use SCAN";
      context.fail(new CremaError("CREMA_BUSY", message, { retryable: true }));
      return;
    }
    const steps = this.#listings.flatMap(({ shard, position, older }): TransactionStep[] => {
      // A read replica remembers where the walk at `position` was to end.
      const scan = { shard, command: null, query: this.#scanFrom(Math.max(0, position - 1), YOUNG_KEYS_MAX) };
      const keys = [...older].map((key) => nameIn(context.database, key));
      return keys.length === 0 ? [scan] : [scan, { shard, command: null, query: { type: "versions", keys } }];
    });
    commitSteps(context, steps, (replies) => {
      if (this.#restartIfMoved()) return;
      let at = 0;
      let isComplete = true;
      for (const listing of this.#listings) {
        const page = replies[at++] ?? null;
        if (listing.older.size > 0) this.#dropRemoved(listing, replyArray(replies[at++] ?? null));
        if (!this.#take(listing, page)) isComplete = false;
      }
      if (context.settled) return;
      if (isComplete) this.#answer();
      else this.#walk(0, () => this.#commit());
    });
  }

  /** `versions` are those of the older matches, and 0 for one that is absent. If it is created again, a later page has it. */
  #dropRemoved({ older }: Listing, versions: readonly Reply[]): void {
    const removed = [...older].filter((_, at) => versions[at] === 0);
    for (const key of removed) older.delete(key);
    this.#add(removed, -1);
  }

  #scanFrom(position: number, count: number): Query {
    return inDatabase(this.#context, { type: "scan", position, count, pattern: this.#context.arg(1) });
  }

  /** After a split the walk would meet keys twice, and after a merge it would miss some. */
  #restartIfMoved(): boolean {
    const hasMoved = this.#context.shardApi.shardMap !== this.#shardMap;
    if (hasMoved) new KeysWalk(this.#context).begin();
    return hasMoved;
  }

  #answer(): void {
    const keys: string[] = [];
    for (const { older, youngest } of this.#listings) {
      for (const key of older) keys.push(key);
      for (const key of youngest) keys.push(key);
    }
    this.#context.answer(plainForm, keys);
  }
}
