import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import { Persistence } from "./disk/persistence.ts";
import { EmbeddedStore } from "./embedded-store.ts";
import { Engine } from "./engine/engine.ts";
import {
  type LocalStoreOptions,
  type PersistentStoreOptions,
  resolveLocalOptions,
  resolvePersistentOptions,
} from "./options.ts";
import { importPart, type PartData } from "./part-data.ts";
import { Removals } from "./removals.ts";

/** A store that belongs to one thread. It takes no locks, and keeps its data outside V8's heap. */
export class LocalStore extends EmbeddedStore {
  /** Creates an empty store in memory. */
  constructor(options: LocalStoreOptions = {}) {
    const { engine, store } = resolveLocalOptions(options);
    super(Engine.create(engine, false), store);
    if (options.onEviction === undefined) return;
    this.core.removals = new Removals(options.onEviction);
    this.core.engine.context.onDrop = this.core.removals.note;
  }

  /**
   * Opens a persistent store and loads its data. Rejects with `CREMA_STORE_LOCKED`, `CREMA_STORE_FORMAT`,
   * `CREMA_STORE_DAMAGED`, `CREMA_STORE_UNWRITABLE` or `CREMA_DISK_FULL`.
   */
  static async open(options: PersistentStoreOptions): Promise<LocalStore> {
    const [storeOptions, disk] = resolvePersistentOptions(options);
    const store = new LocalStore(storeOptions);
    store.core.persistence = await Persistence.open(store.core.engine, disk, store.core.part);
    return store;
  }

  /**
   * Stores the keys of one part from `split`, in place of equal keys. As with `setMany`, all are checked first, the limits of this store
   * apply, and a `CREMA_CAPACITY` error after the first key is `ambiguous`.
   */
  importPart(data: PartData): void {
    importPart(this.core, data);
  }

  /** Writes a complete snapshot now, which shortens the next start. Throws `TypeError` if the store has no directory. */
  snapshot(): void {
    this.core.beginWrites();
    if (this.core.persistence === null) throw new TypeError("only a store with a directory has snapshots");
    this.core.persistence.snapshot();
  }
}

limitArguments<Omit<LocalStore, keyof EmbeddedStore>>(LocalStore.prototype, {
  sync: { snapshot: 0, importPart: 1 },
  async: {},
});
