/** Writes every type of key and every kind of change, with only the methods of release 0.3.0. */
export function fillWithAllTypes(store, prefix = ""): void {
  for (const bytes of [0, 100, 34_000, 34_001, 67_450, 170_000])
    store.set(`${prefix}é${bytes}`, Buffer.alloc(bytes, "eleven char"));
  store.set(`${prefix}deleted`, "value");
  store.delete(`${prefix}deleted`);
  for (let at = 0; at < 20; at++) {
    store.increment(`${prefix}counter`, at, { ttlMs: 3_600_000 });
    store.hash(`${prefix}hash`).set(`field:${at}`, `${at}`.repeat(3_000));
    store.list(`${prefix}list`).push(`${at}`);
    store.valueSet(`${prefix}set`).add(`${at}`);
    store.sortedSet(`${prefix}zset`).add(`${at}`, -at);
    store.session(`${prefix}session`).set(`${at % 15}`, Buffer.alloc(5_000, at));
  }
  store.expire(`${prefix}hash`, 7_200_000);
}
