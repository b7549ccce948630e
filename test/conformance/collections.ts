/**
 * What hashes, lists, sets, sorted sets and streams promise to programs, whoever offers them.
 */
import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import type { CremaCache } from "../../src/library/api/crema-cache.ts";

export interface CollectionSubject {
  /** Two programs that use one cluster, which may be the same. */
  readonly one: CremaCache;
  readonly other: CremaCache;
  /** Resolves as `work` does, and lets the time pass that it needs. One at a time. */
  readonly settle: <Result>(work: Promise<Result>) => Promise<Result>;
}

export interface CollectionClaim {
  readonly title: string;
  readonly check: (subject: CollectionSubject) => Promise<void>;
}

interface Tried {
  readonly tries: number;
  readonly at: Date;
}

const MORNING: Tried = { tries: 1, at: new Date(1_000) };
const EVENING: Tried = { tries: 2, at: new Date(2_000) };

async function allOf<Member>(members: AsyncIterable<Member>): Promise<Member[]> {
  const all: Member[] = [];
  for await (const member of members) all.push(member);
  return all;
}

export const COLLECTION_CLAIMS: readonly CollectionClaim[] = Object.freeze([
  {
    title: "a hash keeps typed values by field, and tells which are new",
    async check({ one, other, settle }) {
      const hash = one.hash<Tried>("hash:typed");
      equal(await settle(hash.set("a", MORNING)), true);
      equal(await settle(hash.set("a", EVENING)), false);
      equal(await settle(hash.setIfAbsent("a", MORNING)), false);
      equal(await settle(hash.setMany(Object.entries({ a: MORNING, b: EVENING }))), 1);
      const same = other.hash<Tried>("hash:typed");
      deepEqual(await settle(same.get("a")), MORNING);
      deepEqual(await settle(same.getMany(["b", "none", "a"])), [EVENING, null, MORNING]);
      deepEqual(await settle(same.getAll()), new Map(Object.entries({ a: MORNING, b: EVENING })));
      equal(await settle(same.delete(["a", "none"])), 1);
      deepEqual([await settle(hash.has("a")), await settle(hash.size())], [false, 1]);
    },
  },
  {
    title: "a hash counts, exactly beyond what a number holds",
    async check({ one, settle }) {
      const hash = one.hash("hash:counts");
      equal(await settle(hash.increment("visits")), 1);
      equal(await settle(hash.increment("visits", -3)), -2);
      equal(await settle(hash.get("visits")), -2);
      equal(await settle(hash.increment("visits", 2n ** 62n)), 2n ** 62n - 2n);
    },
  },
  {
    title: "large collections are walked through in parts, each member once where nobody writes",
    async check({ one, settle }) {
      const names = Array.from({ length: 1_100 }, (_, at) => `ö${at}`);
      await settle(one.hash<number>("hash:large").setMany(names.map((name, at) => [name, at])));
      const fields = await settle(allOf(one.hash<number>("hash:large")));
      deepEqual(new Map(fields), new Map(names.map((name, at) => [name, at])));
      equal(fields.length, names.length);
      await settle(one.set("set:large").add(...names));
      deepEqual((await settle(allOf(one.set("set:large")))).sort(), names.sort());
    },
  },
  {
    title: "a list is an array for everybody",
    async check({ one, other, settle }) {
      const list = one.list<number>("list:array");
      equal(await settle(list.push(3, 4, 5)), 3);
      equal(await settle(other.list<number>("list:array").unshift(1, 2)), 5);
      deepEqual(await settle(list.slice()), [1, 2, 3, 4, 5]);
      deepEqual(await settle(list.slice(1, 3)), [2, 3]);
      deepEqual(await settle(list.slice(-2)), [4, 5]);
      deepEqual(await settle(list.slice(0, -1)), [1, 2, 3, 4]);
      deepEqual([await settle(list.at(-1)), await settle(list.at(9))], [5, null]);
      deepEqual([await settle(list.pop()), await settle(list.shift())], [5, 1]);
      equal(await settle(list.remove(3)), 1);
      equal(await settle(list.length()), 2);
      await settle(Promise.all([list.pop(), list.pop()]));
      equal(await settle(list.pop()), null);
      equal(await settle(one.contains("list:array")), false);
    },
  },
  {
    title: "who waits for a list gets what another one adds, the first to wait first",
    async check({ one, other, settle }) {
      const jobs = one.list<Tried>("list:waited");
      const first = jobs.pop({ waitMs: 60_000 });
      // A read comes after whatever the same program has asked before: then it waits.
      await settle(jobs.length());
      const same = other.list<Tried>("list:waited");
      const second = same.shift({ waitMs: Number.POSITIVE_INFINITY });
      await settle(same.length());
      await settle(same.push(MORNING));
      deepEqual(await settle(first), MORNING);
      await settle(jobs.push(EVENING));
      deepEqual(await settle(second), EVENING);
    },
  },
  {
    title: "a wait ends with nothing when its time is over",
    async check({ one, settle }) {
      equal(await settle(one.list("list:none").pop({ waitMs: 500 })), null);
      equal(await settle(one.sortedSet("sorted:none").popMin({ waitMs: 0.1 })), null);
    },
  },
  {
    title: "a wait that is aborted takes nothing",
    async check({ one, other, settle }) {
      const abort = new AbortController();
      const list = one.list("list:aborted");
      const refused = rejects(list.pop({ waitMs: 60_000, signal: abort.signal }), { code: "CREMA_ABORTED" });
      await settle(list.length());
      abort.abort();
      await settle(refused);
      await settle(other.list("list:aborted").push("still here"));
      equal(await settle(list.pop({ signal: new AbortController().signal })), "still here");
      await rejects(settle(list.pop({ waitMs: 60_000, signal: abort.signal })), { code: "CREMA_ABORTED" });
    },
  },
  {
    title: "a set has each value once",
    async check({ one, other, settle }) {
      const set = one.set<number | string>("set:once");
      equal(await settle(set.add(1, "1", "ä", 1)), 3);
      equal(await settle(other.set<number | string>("set:once").add("ä")), 0);
      deepEqual(await settle(set.values()), new Set([1, "1", "ä"]));
      deepEqual([await settle(set.has("1")), await settle(set.has("2"))], [true, false]);
      equal(await settle(set.delete(1, 2)), 1);
      ok(["1", "ä"].includes(String(await settle(set.pop()))));
      equal(await settle(set.size()), 1);
    },
  },
  {
    title: "a sorted set ranks its values by their scores",
    async check({ one, other, settle }) {
      const points = one.sortedSet("sorted:points");
      for (const [name, score] of Object.entries({ ann: 3, ben: 1.5, cleo: 2 }))
        equal(await settle(points.add(name, score)), true);
      equal(await settle(other.sortedSet("sorted:points").increment("ben", 5)), 6.5);
      deepEqual(await settle(points.slice(0, 2, { reverse: true })), [
        { value: "ben", score: 6.5 },
        { value: "ann", score: 3 },
      ]);
      deepEqual(await settle(points.between({ min: 2, max: 3 })), [
        { value: "cleo", score: 2 },
        { value: "ann", score: 3 },
      ]);
      deepEqual(await settle(points.between({ max: 6, reverse: true, limit: 1 })), [
        { value: "ann", score: 3 },
      ]);
      deepEqual([await settle(points.rank("ann")), await settle(points.rank("none"))], [1, null]);
      equal(await settle(points.rank("ann", { reverse: true })), 1);
      deepEqual([await settle(points.score("ben")), await settle(points.score("none"))], [6.5, null]);
      deepEqual(await settle(points.popMin()), { value: "cleo", score: 2 });
      deepEqual(await settle(points.popMax({ waitMs: 1_000 })), { value: "ben", score: 6.5 });
      deepEqual([await settle(points.delete("ann")), await settle(points.size())], [true, 0]);
    },
  },
  {
    title: "a sorted set adds and raises scores without lowering any",
    async check({ one, settle }) {
      const points = one.sortedSet("sorted:raised");
      equal(await settle(points.addIfAbsent("ann", 3)), true);
      equal(await settle(points.addIfAbsent("ann", 9)), false);
      equal(await settle(points.raise(Object.entries({ ann: 1, ben: 2 }))), 1);
      equal(await settle(points.raise([["ben", 5]])), 0);
      deepEqual(await settle(points.scores(["ann", "none", "ben"])), [3, null, 5]);
      deepEqual([await settle(points.scores([])), await settle(points.raise([]))], [[], 0]);
    },
  },
  {
    title: "every reader of a stream sees all entries, also those that are still to come",
    async check({ one, other, settle }) {
      const stream = one.stream<Tried>("stream:all");
      const ids = [await settle(stream.add(MORNING)), await settle(stream.add(EVENING))];
      deepEqual(await settle(other.stream<Tried>("stream:all").slice()), [
        { id: ids[0], fields: MORNING },
        { id: ids[1], fields: EVENING },
      ]);
      deepEqual(await settle(stream.slice(ids[0])), [{ id: ids[1], fields: EVENING }]);
      const abort = new AbortController();
      const reader = other.stream<Tried>("stream:all").read({ after: ids[0] ?? "", signal: abort.signal });
      deepEqual((await settle(reader.next())).value, { id: ids[1], fields: EVENING });
      const next = reader.next();
      const id = await settle(stream.add(MORNING));
      deepEqual((await settle(next)).value, { id, fields: MORNING });
      const end = reader.next();
      abort.abort();
      equal((await settle(end)).done, true);
    },
  },
  {
    title: "the members of a group share the entries of a stream, and finish what they began",
    async check({ one, other, settle }) {
      const stream = one.stream<{ readonly job: number }>("stream:group");
      for (const job of [1, 2, 3]) await settle(stream.add({ job }));
      const next = async (consumer: string, options = {}): Promise<[number, () => Promise<boolean>]> => {
        const group = other
          .stream<{ readonly job: number }>("stream:group")
          .group("workers", consumer, options);
        for await (const { fields, acknowledge } of group) return [fields.job, acknowledge];
        throw new Error("the group ended");
      };
      const [first, acknowledge] = await settle(next("ann"));
      equal(first, 1);
      equal(await settle(acknowledge()), true);
      equal(await settle(acknowledge()), false);
      // Again under the same name: what was not acknowledged comes first.
      const [second, acknowledgeSecond] = await settle(next("ann"));
      equal(second, 2);
      await settle(acknowledgeSecond());
      const [third] = await settle(next("ben", { takeOverMs: 5 }));
      equal(third, 3);
      const waiting = next("cleo");
      await settle(stream.add({ job: 4 }));
      equal((await settle(waiting))[0], 4);
    },
  },
  {
    title: "values have the codec that was chosen, and others are an error",
    async check({ one, settle }) {
      await settle(one.list<object>("list:json", { codec: "json" }).push({ a: 1 }));
      equal(await settle(one.list("list:json").at(0)), '{"a":1}');
      await settle(one.list<Uint8Array>("list:bytes").push(Uint8Array.of(1)));
      await rejects(settle(one.list("list:bytes", { codec: "json" }).at(0)), { code: "CREMA_WRONG_TYPE" });
      await settle(one.put("text", "no list"));
      await rejects(settle(one.list("text").push("a")), { code: "CREMA_WRONG_TYPE" });
    },
  },
]);
