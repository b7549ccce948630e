/** The locations of a process's backups. It restores from its own `--restore-from`, and writes wherever its cluster says. */

import { checkRestoreTime } from "../../foundation/config/backup-options.ts";
import type { NodeOptions } from "../../foundation/config/options.ts";
import type {
  BackupChoice,
  BackupStores,
  BackupTarget,
  ObjectStore,
} from "../../streams/backup/object-store.ts";

type Closable<Store> = Store & { close(): void };

export class BackupLocations implements BackupStores {
  backupTo: Closable<BackupTarget> | null = null;
  restoreFrom: Closable<ObjectStore> | null = null;
  readonly refusesEviction: boolean;
  readonly #keys: readonly Buffer[];
  /** Identifies the location that was chosen last. */
  #chosen = "";

  private constructor(keys: readonly Buffer[], refusesEviction: boolean) {
    this.#keys = keys;
    this.refusesEviction = refusesEviction;
  }

  /** Opens the locations in `options`, and contacts none. Rejects with `TypeError` for a missing SDK or a time in the future. */
  static async open(
    options: NodeOptions,
    keys: readonly Buffer[],
    refusesEviction: boolean,
  ): Promise<BackupLocations> {
    checkRestoreTime(options, Date.now());
    const locations = new BackupLocations(keys, refusesEviction);
    const choice = { ...options, isEncrypted: false };
    locations.restoreFrom = await locations.#open({ ...choice, backupTo: options.restoreFrom });
    locations.backupTo = await locations.#open(choice);
    locations.#chosen = locations.#idOf(choice);
    return locations;
  }

  async moveTo(choice: BackupChoice): Promise<void> {
    const id = this.#idOf(choice);
    if (id === this.#chosen) return;
    this.#chosen = id;
    const opened = await this.#open(choice).catch(failingTarget);
    if (id !== this.#chosen) return opened?.close();
    this.backupTo?.close();
    this.backupTo = opened;
  }

  close(): void {
    this.#chosen = "";
    this.backupTo?.close();
    this.restoreFrom?.close();
  }

  #lacksKey({ isEncrypted }: BackupChoice): boolean {
    return isEncrypted && this.#keys.length === 0;
  }

  #idOf(choice: BackupChoice): string {
    return JSON.stringify([choice.backupTo, choice.backupEndpoint, this.#lacksKey(choice)]);
  }

  /** The code for buckets is loaded only here. */
  async #open(choice: BackupChoice): Promise<Closable<BackupTarget> | null> {
    if (choice.backupTo === "") return null;
    if (this.#lacksKey(choice))
      throw new Error("the backups are encrypted, and this node has no --backup-key-file");
    const { openLocation } = await import("../../streams/buckets/open-location.ts");
    const { HistorySpool } = await import("../../streams/buckets/history-spool.ts");
    const store = openLocation(choice.backupTo, choice.backupEndpoint, this.#keys);
    return { ...store, openSpool: () => new HistorySpool() };
  }
}

/** Returns a location whose requests fail with `error`, which the writer then reports like any other failure. */
function failingTarget(error: unknown): Closable<BackupTarget> {
  const fail = (): Promise<never> => Promise.reject(error);
  const openSpool = (): never => {
    throw error;
  };
  return {
    put: fail,
    create: fail,
    get: fail,
    list: fail,
    describe: fail,
    delete: fail,
    openSpool,
    close() {},
  };
}
