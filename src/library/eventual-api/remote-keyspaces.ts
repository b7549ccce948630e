/**
 * Eventual keyspaces for a program that is no member. Writes are prepared and then committed, so that a retry has the same timestamps.
 */
import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { KINDS } from "../../keyspaces/eventual/collection.ts";
import type { KeyspaceApi, Wait } from "./keyspace-api.ts";
import { type Method, WATCH_KEYSPACE, type WatchAnswer } from "./keyspace-calls.ts";
import type { BinaryChange } from "./keyspace-watch.ts";
import { MemberCalls, type RemoteKeyspaceDeps } from "./member-calls.ts";
import type { Plan, Reservation } from "./prepared-write.ts";
import { inclusion } from "./sets.ts";

const WATCH_TIMEOUT_MS = 10_000;

/** The arguments of a call: the keyspace, usually followed by a key. */
type Given = readonly [keyspace: string, ...more: unknown[]];

/** Creates the keyspace API of a client. */
export function remoteKeyspaces(parts: RemoteKeyspaceDeps): KeyspaceApi {
  const members = new MemberCalls(parts);
  const order = new CallOrder();
  const ask = <Result>(method: Method, ...given: readonly unknown[]): Promise<Result> =>
    members.ask(method, given) as Promise<Result>;
  const follow = <Result>(method: Method, ...given: Given): Promise<Result> =>
    order.follow(orderKey(given), () => ask<Result>(method, ...given));

  /** `method` and `given` place the write in the order of calls. `finish` gets whether the commit deleted a value. */
  const write = <Result>(
    method: keyof KeyspaceApi,
    given: Given,
    wait: Wait,
    prepare: () => Promise<Plan<Result>>,
    finish = (result: Result, _hasDeleted: boolean) => result,
  ): Promise<Result> =>
    order.write(orderKey(given), method, async (onSent) => {
      const plan = await prepare();
      const committed = ask<boolean>("commit", plan.write, wait);
      onSent();
      return finish(plan.result, await committed);
    });
  const reserve = (
    id: string,
    keys: readonly string[],
    ttlMs: number,
    wait: Wait,
  ): Promise<Reservation & { readonly isKnown: boolean }> =>
    ask("reserve", members.seen, id, keys, ttlMs, wait);
  const store = async (
    keyspace: string,
    entries: readonly (readonly [string, string | null])[],
    ttlMs: number,
    wait: Wait,
  ): Promise<Plan<boolean>> => {
    const id = KINDS.values + keyspace;
    const { isKnown, ...reserved } = await reserve(
      id,
      entries.map(([key]) => key),
      ttlMs,
      wait,
    );
    return { write: { ...reserved, id, entries }, result: isKnown };
  };

  return {
    watch: (keyspace, prefix, signal) => watchFrom(parts, members, keyspace, prefix, signal),
    get: (keyspace, key, wait) => follow("get", keyspace, key, wait),
    count: (keyspace, counter, wait) => follow("count", keyspace, counter, wait),
    members: (keyspace, set, wait) => follow("members", keyspace, set, wait),
    add: (keyspace, counter, by, wait) => follow("add", keyspace, counter, by, wait),
    entries: (keyspace, from) => follow("entries", keyspace, from),
    list: () => ask("list"),
    repair: () => ask("repair"),
    put: async (keyspace, key, value, ttlMs, wait) => {
      await write("put", [keyspace, key], wait, () => store(keyspace, [[key, value]], ttlMs, wait));
    },
    putMany: async (keyspace, entries, ttlMs, wait) => {
      // All entries share one stamp, so only the last of each key may travel.
      const prepare = () => store(keyspace, [...new Map(entries)], ttlMs, wait);
      await write("putMany", [keyspace], wait, prepare);
    },
    delete: (keyspace, key, wait) =>
      write(
        "delete",
        [keyspace, key],
        wait,
        () => store(keyspace, [[key, null]], 0, wait),
        (isKnown, hasDeleted) => isKnown || hasDeleted,
      ),
    include: (keyspace, set, added, wait) =>
      write("include", [keyspace, set], wait, async () => {
        const id = KINDS.sets + keyspace;
        return { write: inclusion(id, set, added, await reserve(id, [], 0, wait)), result: undefined };
      }),
    exclude: (keyspace, set, removed, wait) =>
      write("exclude", [keyspace, set], wait, () =>
        ask<Plan<number>>("planExclude", keyspace, set, removed, wait),
      ),
    forgetCounter: async (keyspace, counter, wait) => {
      await write("forgetCounter", [keyspace, counter], wait, () =>
        ask<Plan<null>>("planForgetCounter", keyspace, counter, wait),
      );
    },
    create: async (keyspace, settings) => {
      await write("create", [keyspace], {}, () =>
        ask<Plan<boolean>>("planSettings", members.seen, keyspace, settings),
      );
    },
    drop: (keyspace) =>
      write("drop", [keyspace], {}, () => ask<Plan<boolean>>("planSettings", members.seen, keyspace, null)),
  };
}

/** Calls without a key are ordered among each other, per keyspace. */
function orderKey([keyspace, key]: Given): string {
  return `${keyspace.length} ${keyspace}${typeof key === "string" ? key : ""}`;
}

/** Watches through the first member. The watch ends with that connection, because changes during a reconnection would be missed. */
async function* watchFrom(
  { calls, members }: RemoteKeyspaceDeps,
  memberCalls: MemberCalls,
  keyspace: string,
  prefix: string,
  signal: AbortSignalLike | null,
): AsyncGenerator<BinaryChange, void, undefined> {
  const [member] = members();
  if (member === undefined)
    throw new CremaError("CREMA_UNREACHABLE", "no member of the cluster is known", { retryable: true });
  let stream: number | null = null;
  while (signal?.aborted !== true) {
    const options = { timeoutMs: WATCH_TIMEOUT_MS };
    const answer: WatchAnswer = await calls.call(
      member,
      WATCH_KEYSPACE,
      { stream, keyspace, prefix },
      options,
    );
    memberCalls.observe(answer.time);
    const items = answer as WatchAnswer & { readonly values: readonly BinaryChange[] };
    for (const change of items.values) yield change;
    if (items.isOver) return;
    stream = items.stream;
  }
}

interface PendingWrite {
  readonly method: string;
  /** The earlier write that this one waits for, or null. */
  readonly after: Promise<void> | null;
  /** Resolves when the write has sent its commit, or has failed. */
  readonly sent: Promise<void>;
}

/**
 * Keeps a client's calls on one key in the order in which they were made. A write takes two round trips, so a call that did not await it would
 * otherwise overtake it. Calls of the same method need no order beyond that of the connection, and run concurrently.
 */
class CallOrder {
  /** The latest write of each key whose commit has not been sent. */
  readonly #pending = new Map<string, PendingWrite>();

  /** Runs a call of one round trip. */
  follow<Result>(key: string, call: () => Promise<Result>): Promise<Result> {
    return this.#pending.get(key)?.sent.then(call) ?? call();
  }

  /** Runs a write, which calls `onSent` once its commit is on the way. */
  async write<Result>(
    key: string,
    method: string,
    call: (onSent: () => void) => Promise<Result>,
  ): Promise<Result> {
    const last = this.#pending.get(key);
    const after = last?.method === method ? last.after : (last?.sent ?? null);
    let resolve: () => void = () => {};
    const sent = new Promise<void>((settle) => {
      resolve = settle;
    });
    const pending = { method, after, sent };
    this.#pending.set(key, pending);
    const onSent = (): void => {
      if (this.#pending.get(key) === pending) this.#pending.delete(key);
      resolve();
    };
    try {
      if (after !== null) await after;
      return await call(onSent);
    } finally {
      onSent();
    }
  }
}
