/** What an embedded store does, in plain JavaScript, and random calls that run on both. */
import * as fc from "fast-check";
import { PackedValues } from "../../../src/library/local/index.ts";

export const KEYS = ["a", "b", "ключ", "😀", "k".repeat(300), "a\0"];
const WRONG_TYPE = Object.assign(new Error(), { code: "CREMA_WRONG_TYPE" });
const EMPTY = {
  hash: () => new Map(),
  list: () => [],
  set: () => new Set(),
  zset: () => new Map(),
  session: () => new Map(),
};

export class Model {
  entries = new Map();

  find(key, type?) {
    if (this.entries.get(key)?.expiresAt <= Date.now()) this.entries.delete(key);
    const entry = this.entries.get(key);
    if (entry !== undefined && type !== undefined && entry.type !== type) throw WRONG_TYPE;
    return entry;
  }

  bytes(key) {
    return this.find(key, "string")?.value ?? null;
  }

  bytesOrMissing(key) {
    return this.find(key)?.type === "string" ? this.bytes(key) : null;
  }

  put(key, value, expiresAt) {
    this.entries.set(key, { type: "string", value: Buffer.from(value), expiresAt });
  }

  /** Runs `use` on a collection, which exists only while it has members. */
  with(key, type, use) {
    const entry = this.find(key, type) ?? { type, value: EMPTY[type](), expiresAt: Infinity };
    const result = use(entry.value, entry);
    if ((entry.value.size ?? entry.value.length) > 0) this.entries.set(key, entry);
    else this.entries.delete(key);
    return result;
  }

  copy(): Model {
    const copy = new Model();
    for (const [key, entry] of this.entries)
      copy.entries.set(key, {
        ...entry,
        value: entry.type === "string" ? entry.value : structuredClone(entry.value),
      });
    return copy;
  }

  keys() {
    return [...this.entries.keys()].filter((key) => this.find(key) !== undefined).sort();
  }
}

const expiry = (ttlMs, fallback = Infinity) =>
  ttlMs === undefined ? fallback : ttlMs === 0 ? Infinity : Date.now() + ttlMs;
const latin1 = (bytes) => (bytes === null ? null : Buffer.from(bytes).toString("latin1"));
const text = (bytes) => bytes?.toString() ?? null;
const byScore = (scores) =>
  [...scores]
    .map(([value, score]) => ({ value, score }))
    .sort((a, b) =>
      a.score === b.score ? Buffer.compare(Buffer.from(a.value), Buffer.from(b.value)) : a.score - b.score,
    );
const directed = (list, reverse) => (reverse ? list.reverse() : list);

/** Lengths around the limits of a loop copy, a segment, and one and two extents. */
const length = fc.oneof(
  { weight: 6, arbitrary: fc.nat(20) },
  { weight: 2, arbitrary: fc.nat(300) },
  { weight: 1, arbitrary: fc.integer({ min: 20_000, max: 40_000 }) },
  { weight: 1, arbitrary: fc.integer({ min: 67_150, max: 67_600 }) },
  { weight: 1, arbitrary: fc.integer({ min: 134_600, max: 135_200 }) },
);
/** Described, not spelled out, so that a counterexample stays readable. */
const value = fc.tuple(fc.constantFrom("ascii", "unicode", "bytes", "integer"), length, fc.nat(250));
function made([kind, bytes, seed]) {
  if (kind === "integer") return String(seed - 100);
  if (kind === "bytes")
    return Buffer.alloc(bytes + 1, Buffer.from([seed, 0xff, 0, seed + 1, 7, 0x80, 3])).subarray(1);
  const unit = kind === "ascii" ? `${seed},` : `${seed}é€😀`;
  return unit.repeat(Math.ceil(bytes / Buffer.byteLength(unit)));
}
const member = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom("", "x", "y", "é", "7", "long".repeat(70)) },
  fc.constant("huge".repeat(9_000)),
);
const members = fc.array(member, { maxLength: 4 });
const key = fc.constantFrom(...KEYS);
const keys = fc.array(fc.constantFrom(...KEYS, "absent"), { maxLength: 20 });
const ttl = fc.constantFrom(undefined, undefined, 0, 10, 100);
const index = fc.integer({ min: -4, max: 4 });
const score = fc.constantFrom(-Infinity, -1.5, 0, 1, 2, 1e300);
const flag = fc.boolean();
const unpacked = (packed, alignment) =>
  [...packed.lengths].map((bytes, at) =>
    bytes >= 0 && packed.offsets[at] % alignment !== 0 ? "misaligned" : latin1(packed.at(at)),
  );

/** Name: arguments, the call on a store, and the call on the model. `form` gives a key as text, bytes or prepared. */
const PLAIN = {
  set: [
    [key, value, ttl, fc.constantFrom("always", "always", "ifAbsent", "ifPresent", "keepTtl")],
    (s, k, v, ttlMs, how) =>
      s.set(
        s.form(k),
        made(v),
        how === "always"
          ? ttlMs === undefined
            ? undefined
            : { ttlMs }
          : how === "keepTtl"
            ? { keepTtl: true }
            : { ttlMs, [how]: true },
      ),
    (m, k, v, ttlMs, how) => {
      const old = m.find(k);
      if ((how === "ifAbsent" && old) || (how === "ifPresent" && !old)) return false;
      m.put(k, made(v), how === "keepTtl" ? (old?.expiresAt ?? Infinity) : expiry(ttlMs));
      return true;
    },
  ],
  setMany: [
    [fc.array(fc.tuple(key, value), { maxLength: 3 }), ttl],
    (s, entries, ttlMs) =>
      s.setMany(
        entries.map(([k, v]) => [s.form(k), made(v)]),
        { ttlMs },
      ),
    (m, entries, ttlMs) => void entries.map(([k, v]) => m.put(k, made(v), expiry(ttlMs))),
  ],
  copyThroughView: [
    [key, key],
    (s, from, to) => s.set(to, s.getView(from) ?? ""),
    (m, from, to) => m.put(to, m.bytes(from) ?? "", Infinity) ?? true,
  ],
  cas: [
    [key, value, ttl, flag],
    (s, k, v, ttlMs, isStale) => {
      const version = s.getVersioned(k)?.version ?? 0;
      const next = s.cas(s.form(k), isStale ? version + 1 : version, made(v), { ttlMs });
      return next === null ? null : next !== version && s.cas(k, version, "again") === null;
    },
    (m, k, v, ttlMs, isStale) => {
      const old = m.find(k, "string");
      return isStale ? null : (m.put(k, made(v), expiry(ttlMs, old?.expiresAt)) ?? true);
    },
  ],
  increment: [
    [key, index, ttl],
    (s, k, by, ttlMs) => s.increment(s.form(k), by, { ttlMs }),
    (m, k, by, ttlMs) => {
      const old = m.find(k, "string");
      if (old && !/^-?\d+$/.test(latin1(old.value))) throw WRONG_TYPE;
      const sum = Number(old?.value.toString() ?? 0) + by;
      m.put(k, String(sum), old?.expiresAt ?? expiry(ttlMs));
      return sum;
    },
  ],
  get: [[key], (s, k) => s.get(s.form(k)), (m, k) => text(m.bytes(k))],
  getBytes: [[key], (s, k) => latin1(s.getBytes(s.form(k))), (m, k) => latin1(m.bytes(k))],
  getView: [[key], (s, k) => latin1(s.getView(s.form(k))), (m, k) => latin1(m.bytes(k))],
  getInto: [
    [key, length],
    (s, k, room) => {
      const target = new Uint8Array(room + 1).subarray(1);
      const bytes = s.getInto(s.form(k), target);
      return bytes < 0 || bytes > room ? bytes : latin1(target.subarray(0, bytes));
    },
    (m, k, room) => (m.bytes(k)?.length <= room ? latin1(m.bytes(k)) : (m.bytes(k)?.length ?? -1)),
  ],
  getVersionedBytes: [
    [key],
    (s, k) =>
      [s.getVersionedBytes(k)].map((found) => found && [latin1(found.value), found.ttlMs ?? Infinity]),
    (m, k) =>
      [m.find(k, "string")].map((found) =>
        found ? [latin1(found.value), found.expiresAt - Date.now()] : null,
      ),
  ],
  getMany: [
    [keys],
    (s, ks) => s.getMany(ks.map(s.form)),
    (m, ks) => ks.map((k) => text(m.bytesOrMissing(k))),
  ],
  getManyBytes: [
    [keys],
    (s, ks) => s.getManyBytes(ks).map(latin1),
    (m, ks) => ks.map((k) => latin1(m.bytesOrMissing(k))),
  ],
  getManyViews: [
    [keys],
    (s, ks) => s.getManyViews(ks.map(s.form)).map(latin1),
    (m, ks) => ks.map((k) => latin1(m.bytesOrMissing(k))),
  ],
  getPacked: [
    [keys, fc.constantFrom(1, 8, 256)],
    (s, ks, alignment) => unpacked(s.getPacked(ks.map(s.form), new PackedValues({ alignment })), alignment),
    (m, ks) => ks.map((k) => latin1(m.bytesOrMissing(k))),
  ],
  typed: [
    [key, fc.constantFrom("packed", "json"), index],
    (s, k, codec, number) =>
      s.typed({ codec }).set(k, { number }) && [s.typed({ codec }).get(k), s.delete(k)],
    (m, k, _, number) => [{ number }, m.entries.delete(k) || true],
  ],
  describe: [
    [key],
    (s, k) => [s.has(s.form(k)), s.type(k), s.ttl(k)],
    (m, k) => (m.find(k) ? [true, m.find(k).type, m.find(k).expiresAt - Date.now()] : [false, null, null]),
  ],
  delete: [[key], (s, k) => s.delete(s.form(k)), (m, k) => m.find(k) !== undefined && m.entries.delete(k)],
  expire: [
    [key, fc.constantFrom(0, 10, 100)],
    (s, k, ttlMs) => s.expire(s.form(k), ttlMs),
    (m, k, ttlMs) => m.find(k) !== undefined && !!Object.assign(m.find(k), { expiresAt: expiry(ttlMs) }),
  ],
  persist: [
    [key],
    (s, k) => s.persist(k),
    (m, k) => m.find(k)?.expiresAt < Infinity && !!Object.assign(m.find(k), { expiresAt: Infinity }),
  ],
  keys: [
    [],
    (s) => [[...s.keys()].sort(), [...s.keyBytes()].map((k) => Buffer.from(k).toString()).sort()],
    (m) => [m.keys(), m.keys()],
  ],
  maintain: [
    [],
    (s) => [s.maintain(), s.size, s.stats().entries],
    (m) => [true, m.keys().length, m.keys().length],
  ],
  clear: [[fc.nat(3)], (s, odds) => odds === 0 && s.clear(), (m, odds) => odds === 0 && m.entries.clear()],
};

const COLLECTIONS = {
  hash: {
    set: [[member, member], (c, f, v) => c.set(f, v), (h, f, v) => h.size < h.set(f, v).size],
    setMany: [
      [members, member],
      (c, fs, v) => c.setMany(fs.map((f) => [f, v])),
      (h, fs, v) => fs.filter((f) => h.size < h.set(f, v).size).length,
    ],
    setIfAbsent: [
      [member, member],
      (c, f, v) => c.setIfAbsent(f, v),
      (h, f, v) => !h.has(f) && !!h.set(f, v),
    ],
    increment: [
      [member, index],
      (c, f, by) => c.increment(f, by),
      (h, f, by) => {
        if (!/^-?\d+$/.test(h.get(f) ?? "0")) throw WRONG_TYPE;
        const sum = Number(h.get(f) ?? 0) + by;
        h.set(f, typeof h.get(f) === "string" ? String(sum) : sum);
        return sum;
      },
    ],
    delete: [[members], (c, fs) => c.delete(fs), (h, fs) => fs.filter((f) => h.delete(f)).length],
    read: [
      [member, members],
      (c, f, fs) => [c.size, c.get(f), c.has(f), c.getMany(fs), c.getAll()],
      (h, f, fs) => [h.size, h.get(f) ?? null, h.has(f), fs.map((each) => h.get(each) ?? null), h],
    ],
  },
  list: {
    push: [[members], (c, vs) => c.push(...vs), (l, vs) => l.push(...vs)],
    unshift: [[members], (c, vs) => c.unshift(...vs), (l, vs) => l.unshift(...vs)],
    take: [[fc.constantFrom("pop", "shift")], (c, how) => c[how](), (l, how) => l[how]() ?? null],
    set: [
      [index, member],
      (c, at, v) => c.set(at, v),
      (l, at, v) => l.at(at) !== undefined && !!l.splice(at, 1, v),
    ],
    trim: [
      [index, index],
      (c, from, to) => c.trim(from, to),
      (l, from, to) => l.push(...l.splice(0).slice(from, to)),
    ],
    remove: [
      [member],
      (c, v) => c.remove(v),
      (l, v) => l.length - l.push(...l.splice(0).filter((each) => each !== v)),
    ],
    read: [
      [index, index],
      (c, a, b) => [c.length, c.at(a), c.slice(a, b), c.slice()],
      (l, a, b) => [l.length, l.at(a) ?? null, l.slice(a, b), l],
    ],
  },
  set: {
    add: [[members], (c, vs) => c.add(...vs), (s, vs) => vs.filter((v) => s.size < s.add(v).size).length],
    delete: [[members], (c, vs) => c.delete(...vs), (s, vs) => vs.filter((v) => s.delete(v)).length],
    popAll: [
      [],
      (c) => Array.from({ length: c.size + 1 }, () => c.pop()).sort(),
      (s) => [...[...s].filter((v) => s.delete(v)), null].sort(),
    ],
    read: [[member], (c, v) => [c.size, c.has(v), c.values()], (s, v) => [s.size, s.has(v), s]],
  },
  zset: {
    add: [[member, score], (c, v, n) => c.add(v, n), (z, v, n) => z.size < z.set(v, n).size],
    addIfAbsent: [[member, score], (c, v, n) => c.addIfAbsent(v, n), (z, v, n) => !z.has(v) && !!z.set(v, n)],
    increment: [
      [member, index],
      (c, v, by) => c.increment(v, by),
      (z, v, by) => z.set(v, (z.get(v) ?? 0) + by).get(v),
    ],
    delete: [[member], (c, v) => c.delete(v), (z, v) => z.delete(v)],
    pop: [
      [flag],
      (c, isMax) => (isMax ? c.popMax() : c.popMin()),
      (z, isMax) => directed(byScore(z), isMax).find(({ value }) => z.delete(value)) ?? null,
    ],
    read: [
      [member, index, index, score, score, flag, fc.nat(3)],
      (c, v, a, b, min, max, reverse, limit) => [
        c.size,
        c.score(v),
        c.rank(v, { reverse }) ?? -1,
        c.slice(a, b, { reverse }),
        c.between({ min, max, reverse, limit }),
        c.between(),
      ],
      (z, v, a, b, min, max, reverse, limit) => {
        const all = directed(byScore(z), reverse);
        const within = all.filter(({ score }) => score >= min && score <= max);
        return [
          z.size,
          z.get(v) ?? null,
          all.findIndex(({ value }) => value === v),
          all.slice(a, b),
          within.slice(0, limit),
          byScore(z),
        ];
      },
    ],
  },
  session: {
    set: [
      [fc.constantFrom("0", "1", "é"), value, ttl],
      (c, name, v, ttlMs) => c.set(name, made(v), { ttlMs }),
      (s, name, v, ttlMs, entry) => {
        s.set(name, latin1(made(v)));
        entry.expiresAt = expiry(ttlMs, entry.expiresAt);
      },
    ],
    setPacked: [
      [fc.nat(5)],
      (c, at) =>
        c.setPacked(["1", "none", "2"], {
          bytes: Buffer.from("abcde"),
          offsets: [0, 0, at],
          lengths: [at, -1, 5 - at],
        }),
      (s, at) => void s.set("1", "abcde".slice(0, at)).set("2", "abcde".slice(at)),
    ],
    delete: [
      [fc.subarray(["0", "1", "2", "é"])],
      (c, names) => c.delete(names),
      (s, names) => names.filter((name) => s.delete(name)).length,
    ],
    read: [
      [],
      (c) => [
        c.size,
        c.names(),
        c.has("0"),
        latin1(c.get("1")),
        unpacked(c.getPacked(), 1),
        c.getManyViews().map(latin1),
        latin1(c.getView("0")),
        unpacked(c.getPacked(["é", "none", "0"], new PackedValues({ alignment: 64 })), 64),
      ],
      (s) => [
        s.size,
        [...s.keys()],
        s.has("0"),
        s.get("1") ?? null,
        [...s.values()],
        [...s.values()],
        s.get("0") ?? null,
        ["é", "none", "0"].map((name) => s.get(name) ?? null),
      ],
    ],
  },
};
const ACCESSORS = { hash: "hash", list: "list", set: "valueSet", zset: "sortedSet", session: "session" };

export const CALLS = { ...PLAIN };
for (const [at, [type, calls]] of Object.entries(COLLECTIONS).entries()) {
  // Mostly the type's own key, so that collections grow.
  const ownKey = fc.oneof({ weight: 6, arbitrary: fc.constant(KEYS[at]) }, key);
  for (const [name, [args, onStore, onModel]] of Object.entries(calls))
    CALLS[`${type}.${name}`] = [
      [ownKey, ...args],
      (s, k, ...rest) => onStore(s[ACCESSORS[type]](s.form(k)), ...rest),
      (m, k, ...rest) => m.with(k, type, (collection, entry) => onModel(collection, ...rest, entry)),
    ];
}

/** Calls of all kinds, or mostly those of one type. */
export function callsOf(prefix: string) {
  return fc.oneof(
    ...Object.entries(CALLS).map(([name, [args]]) => ({
      weight: prefix !== "" && name.startsWith(prefix) ? 25 : 1,
      arbitrary: fc.tuple(fc.constant(name), fc.tuple(...(args as []))),
    })),
  );
}

export const CALL_PREFIXES = ["", "set", "hash.", "list.", "set.", "zset.", "session."];

export function outcomeOf(call: () => unknown) {
  try {
    return { result: call() };
  } catch (error) {
    if (error.code === undefined) throw error;
    return { code: error.code, ambiguous: error.ambiguous === true };
  }
}

/** All contents of a store or of the model, in one form. */
export function contentsOfStore(store) {
  const read = {
    string: (k) => latin1(store.getBytes(k)),
    hash: (k) => store.hash(k).getAll(),
    list: (k) => store.list(k).slice(),
    set: (k) => store.valueSet(k).values(),
    zset: (k) =>
      new Map(
        store
          .sortedSet(k)
          .slice()
          .map(({ value, score }) => [value, score]),
      ),
    session: (k) =>
      new Map(
        store
          .session(k)
          .names()
          .map((name) => [name, latin1(store.session(k).get(name))]),
      ),
  };
  return [...store.keys()].sort().map((k) => [k, store.type(k), store.ttl(k), read[store.type(k)](k)]);
}

export function contentsOfModel(model: Model) {
  return model.keys().map((k) => {
    const { type, value, expiresAt } = model.find(k);
    return [k, type, expiresAt - Date.now(), type === "string" ? latin1(value) : value];
  });
}
