/** A store for Keyv 5 and 6 over an embedded store. The handling of Keyv's namespaces is that of {@link KeyvCrema}. */
import { type KeyvBackend, KeyvCrema, type KeyvCremaOptions, type KeyvEntries } from "../adapters/keyv.ts";
import type { EmbeddedStore } from "./embedded-store.ts";

/** Use as `new Keyv({ store: new KeyvLocal(store) })`. The adapter does not close the store. */
export class KeyvLocal extends KeyvCrema {
  /** Creates an adapter for `store`. Clearing and iterating visit all its keys. */
  constructor(store: EmbeddedStore, options?: KeyvCremaOptions) {
    const backend: KeyvBackend = { namespace: (name) => entriesOf(store, `${name}:`) };
    super(backend, options);
  }
}

function entriesOf(store: EmbeddedStore, prefix: string): KeyvEntries {
  const values = store.typed<unknown>();
  function* keys(): Generator<string, void> {
    for (const key of store.keys()) if (key.startsWith(prefix)) yield key.slice(prefix.length);
  }
  return {
    consistentGet: (key) => values.get(prefix + key),
    getMany: (keys) => keys.map((key) => values.get(prefix + key)),
    put: (key, value, options) => values.set(prefix + key, value, options),
    delete: (key) => store.delete(prefix + key),
    keys,
  };
}
