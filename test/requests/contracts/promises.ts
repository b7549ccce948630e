/**
 * The promises of docs/reference/guarantees.md for nodes and clients, each written once.
 *
 * `begin` gets one cell of the table: `via` is the interface under test, `other` a program on another node, `key` a name of the cell's
 * own, and `numbered(n)` a value of the cell's size that begins with the number n. It returns `step`, which is called with 1, 2, 3 and so
 * on while the fault happens, and `check`, which is called after it. Either throws if the promise is broken.
 */
import { expect } from "vitest";

const numberOf = (value) => Number.parseInt(value ?? "0", 10);

/** Resolves with "applied", "refused" or "ambiguous". */
export function outcomeOf(call) {
  return call.then(
    () => "applied",
    (error) => {
      if (typeof error.ambiguous !== "boolean") throw error;
      return error.ambiguous ? "ambiguous" : "refused";
    },
  );
}

/** Resolves with the result of `call`, or with undefined if the cluster has failed it. */
async function resultOf(call) {
  return (await outcomeOf(call)) === "applied" ? call : undefined;
}

/** Collects the items of `source` until it fails. */
function collect(source, read) {
  const seen = { items: [], failure: null };
  const reading = async () => {
    for await (const item of source) seen.items.push(read(item));
  };
  reading().catch((error) => {
    seen.failure = error;
  });
  return seen;
}

export const PROMISES = [
  {
    row: "put",
    claim: "a write is applied once, and not at all after an error that is not ambiguous",
    calls: "create",
    begin({ via, other, key, numbered }) {
      const outcomes = new Map();
      return {
        async step(n) {
          const created = via.create(`${key}:${n}`, numbered(n));
          outcomes.set(n, await outcomeOf(created));
          if (outcomes.get(n) === "applied") expect(await created).toBe(true);
        },
        async check() {
          for (const [n, outcome] of outcomes) {
            const value = await other.consistentGet(`${key}:${n}`);
            if (outcome !== "ambiguous") expect(value === numbered(n)).toBe(outcome === "applied");
            await other.cache.delete(`${key}:${n}`);
          }
        },
      };
    },
  },
  {
    row: "put",
    claim: "an increment counts exactly once",
    calls: "increment",
    onlySmall: "a counter has one size",
    begin({ via, other, key }) {
      const counts = { applied: 0, refused: 0, ambiguous: 0 };
      return {
        async step() {
          const outcome = await outcomeOf(via.increment(key));
          counts[outcome]++;
        },
        async check() {
          const surplus = numberOf(await other.consistentGet(key)) - counts.applied;
          expect(surplus).toBeGreaterThanOrEqual(0);
          expect(surplus).toBeLessThanOrEqual(counts.ambiguous);
        },
      };
    },
  },
  {
    row: "clear",
    claim: "a clear that succeeds has removed the keys of every shard",
    calls: "clear",
    runsAlone: true,
    onlySmall: "the request has no value",
    begin: ({ via, other, key }) => ({
      async step(n) {
        const keys = [1, 2, 3, 4].map((at) => `${key}:${n}:${at}`);
        if ((await outcomeOf(other.putAll(keys, "1"))) !== "applied") return;
        if ((await outcomeOf(via.clear())) !== "applied") return;
        for (const each of keys) expect((await resultOf(other.consistentGet(each))) ?? null).toBeNull();
      },
    }),
  },
  {
    row: "transaction",
    claim: "a transaction over any keys is atomic",
    calls: "putAll",
    begin({ via, other, key, numbered }) {
      const keys = [1, 2, 3].map((at) => `${key}:${at}`);
      const readAll = () => other.cache.transaction(keys.map((each) => ({ type: "get", key: each })));
      const expectEqual = (values) => expect(new Set(values.map(numberOf)).size).toBe(1);
      return {
        async step(n) {
          const [outcome, during] = await Promise.all([
            outcomeOf(via.putAll(keys, numbered(n))),
            resultOf(readAll()),
          ]);
          const after = await resultOf(readAll());
          for (const values of [during, after]) if (values !== undefined) expectEqual(values);
          if (outcome === "refused") expect(numberOf(after?.[0])).toBeLessThan(n);
        },
        check: async () => expectEqual(await readAll()),
      };
    },
  },
  {
    row: "consistentGet",
    claim: "a linearizable read sees a write that another node has acknowledged",
    calls: "consistentGet",
    begin: ({ via, other, key, numbered }) => ({
      async step(n) {
        if ((await outcomeOf(other.put(key, numbered(n)))) !== "applied") return;
        const value = await resultOf(via.consistentGet(key));
        if (value !== undefined) expect(value === numbered(n), `${numberOf(value)} after ${n}`).toBe(true);
      },
    }),
  },
  {
    row: "get",
    alsoRow: "peek",
    claim: "a local read is never older than a write through the same node",
    calls: "get",
    begin: ({ via, key, numbered }) => ({
      async step(n) {
        if ((await outcomeOf(via.put(key, numbered(n)))) !== "applied") return;
        const value = await resultOf(via.get(key));
        if (value !== undefined) expect(value === numbered(n), `${numberOf(value)} after ${n}`).toBe(true);
      },
    }),
  },
  {
    row: "watch",
    claim: "a watch reports every change once and in order",
    calls: "watch",
    async begin({ via, other, key, numbered, until }) {
      const watch = via.watch(`${key}:`);
      await watch.started;
      const seen = collect(watch, ({ value }) => numberOf(value));
      const applied = [];
      return {
        async step(n) {
          if ((await outcomeOf(other.put(`${key}:`, numbered(n)))) === "applied") applied.push(n);
        },
        async check() {
          await until(() => seen.failure !== null || seen.items.includes(applied.at(-1)));
          expect(seen.failure).toBeNull();
          expect(seen.items.filter((n) => applied.includes(n))).toEqual(applied);
          await watch.return();
        },
      };
    },
  },
  {
    row: "eventual",
    claim: "the last write of an eventual keyspace wins on every node",
    calls: "putEventual",
    begin({ via, other, key, numbered, until }) {
      let last = 0;
      return {
        async step(n) {
          if ((await outcomeOf(via.putEventual(key, numbered(n)))) === "applied") last = n;
        },
        check: () => until(async () => numberOf(await other.getEventual(key)) >= last),
      };
    },
  },
  {
    row: "hash",
    claim: "an element of a list reaches one blocked caller, or stays in the list",
    calls: "pop",
    begin({ via, key, numbered, until, lostConnections }) {
      const [pushed, found] = [[], []];
      return {
        async step(n) {
          if ((await outcomeOf(via.push(key, numbered(n)))) === "applied") pushed.push(n);
          const element = await resultOf(via.pop(key));
          if (element != null) found.push(numberOf(element));
        },
        async check() {
          await until(async () => {
            const element = await via.pop(key);
            return element === null || void found.push(numberOf(element));
          });
          expect(new Set(found).size).toBe(found.length);
          // As in Redis, a reply that has been written to a connection is lost with that connection.
          expect(pushed.filter((n) => !found.includes(n)).length).toBeLessThanOrEqual(lostConnections);
        },
      };
    },
  },
  {
    row: "namespace",
    claim: "a value is computed once per cluster",
    calls: "getOrSet",
    begin: ({ via, other, key, numbered }) => ({
      async step(n) {
        let loads = 0;
        const load = () => `${++loads} ${numbered(n)}`;
        const values = await Promise.all(
          [via, other].map((each) => resultOf(each.getOrSet(`${key}:${n}`, load))),
        );
        if (!values.includes(undefined)) expect([loads, values[0] === values[1]]).toEqual([1, true]);
      },
    }),
  },
  {
    row: "lock",
    claim: "a lock has one holder, and its tokens rise",
    calls: "lock",
    onlySmall: "a lock has no value",
    begin({ via, other, key, sleep }) {
      let last = null;
      const hold = async (caller) => {
        const lock = await resultOf(caller.lock(key));
        if (lock === undefined) return;
        expect(last?.isHeld === true && !last.lock.signal.aborted).toBe(false);
        expect(lock.token).toBeGreaterThan(last?.lock.token ?? 0);
        const own = { lock, isHeld: true };
        last = own;
        await sleep(10);
        own.isHeld = false;
        await outcomeOf(lock.release());
      };
      return { step: () => Promise.all([hold(via), hold(other)]) };
    },
  },
  {
    row: "lease",
    claim: "a key exists while its lease is held, and goes when that has ended",
    calls: "lease",
    onlySmall: "a lease has no value",
    async begin({ via, other, key, until }) {
      const lease = await via.lease();
      const keys = [0, 1, 2].map((at) => `${key}:${at}`);
      return {
        async step(n) {
          if ((await outcomeOf(via.cache.put(keys[n % 3], "online", { lease }))) !== "applied") return;
          const value = await resultOf(other.consistentGet(keys[n % 3]));
          if (lease.isHeld) expect(value).not.toBeNull();
        },
        async check() {
          await lease.release();
          await until(async () =>
            (await Promise.all(keys.map(other.consistentGet))).every((value) => value === null),
          );
        },
      };
    },
  },
  {
    row: "range",
    claim: "pages have every earlier write once, in order",
    calls: "range",
    onlySmall: "the order does not depend on values",
    begin({ via, other, key }) {
      const written = new Set();
      const list = async (after) => {
        const keys = (await via.range(`${key}:`, after)).entries.map((entry) => entry.key);
        return keys.length === 0 ? [] : [...keys, ...(await list(keys.at(-1)))];
      };
      return {
        async step(n) {
          const name = `${key}:${(3 * n) % 8}`;
          if ((await outcomeOf(other.put(name, "v"))) === "applied") written.add(name);
          const keys = await resultOf(list(undefined));
          if (keys !== undefined) expect(keys).toEqual([...new Set([...keys, ...written])].sort());
        },
      };
    },
  },
  {
    row: "publish",
    claim: "a message arrives at most once, and in the order of its node",
    calls: "publish",
    async begin({ via, subscribe, key, numbered }) {
      const subscription = subscribe(key);
      await subscription.started;
      const seen = collect(subscription, ({ message }) => numberOf(message));
      return {
        step: (n) => outcomeOf(via.publish(key, numbered(n))),
        async check() {
          expect(seen.items).not.toEqual([]);
          expect(seen.items).toEqual([...new Set(seen.items)].sort((left, right) => left - right));
          await subscription.return();
        },
      };
    },
  },
];
