import { types } from "node:util";
import { CremaError } from "../../foundation/base/errors.ts";
import { EmbeddedStore } from "./embedded-store.ts";
import { Engine, type EngineResources } from "./engine/engine.ts";
import { stripeStatsOf } from "./inspection.ts";
import { resolveSharedOptions, type SharedStoreOptions, type StoreSettings } from "./options.ts";
import type { StripeStats } from "./store-types.ts";

/** The version of the shared memory layout. Raise it with any change of that layout: threads may have loaded different releases. */
const LAYOUT = 2;

/** Gives another thread access to a {@link SharedStore}. Pass it as `workerData` or with `postMessage`. */
export interface SharedStoreHandle {
  /** The version of the memory layout. All other properties are private. */
  readonly cremaSharedStore: number;
}

interface Handle extends SharedStoreHandle {
  readonly parts: EngineResources;
  readonly settings: StoreSettings;
}

/** A store in memory that all threads of a process share. Writes lock one stripe, and reads take no lock. */
export class SharedStore extends EmbeddedStore {
  readonly #settings: StoreSettings;

  private constructor(engine: Engine, settings: StoreSettings) {
    super(engine, settings);
    this.#settings = settings;
  }

  /** Creates an empty store. Its memory is freed when no thread has an open store or a handle any more. */
  static create(options: SharedStoreOptions): SharedStore {
    const { engine, store } = resolveSharedOptions(options);
    return new SharedStore(Engine.create(engine, true), store);
  }

  /** Opens the store of a handle in this thread, with the options of its creator. */
  static attach(handle: SharedStoreHandle): SharedStore {
    const { cremaSharedStore, parts, settings } = (handle ?? {}) as Partial<Handle>;
    if (cremaSharedStore !== undefined && cremaSharedStore !== LAYOUT)
      throw new CremaError(
        "CREMA_STORE_FORMAT",
        "another release of crema-node created this shared store: load the same one in all threads",
      );
    if (
      parts === undefined ||
      settings === undefined ||
      !types.isSharedArrayBuffer(parts.storage?.control?.buffer)
    )
      throw new TypeError("expected the handle of a SharedStore, passed as workerData or with postMessage");
    return new SharedStore(new Engine(parts), settings);
  }

  /** Returns the sizes and counters of each stripe. */
  stripeStats(): StripeStats[] {
    return stripeStatsOf(this.core.engine);
  }

  /** The handle that other threads pass to `attach`. */
  get handle(): SharedStoreHandle {
    const handle: Handle = {
      cremaSharedStore: LAYOUT,
      parts: this.core.engine.parts,
      settings: this.#settings,
    };
    return handle;
  }
}
