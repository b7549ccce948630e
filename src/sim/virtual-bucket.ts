/** An object store on virtual time. A request takes effect even if its process has died or is paused by then. */
import type { Random } from "../base/random.ts";
import type { NodeOptions } from "../config/options.ts";
import type { Clock } from "../ports/clock.ts";
import type { BackupStores, ObjectStore } from "../ports/object-store.ts";

const LATENCY_MS_MAX = 40;

export class VirtualBucket {
  readonly objects = new Map<string, Uint8Array>();
  /** The share of requests that fail, before or after they take effect. */
  failureRate = 0;
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #random: Random;

  constructor(clock: Pick<Clock, "setTimer">, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  storesFor(process: Clock, { backupTo, restoreFrom }: NodeOptions): BackupStores {
    const { objects } = this;
    const store: ObjectStore = {
      put: (name, bytes) => this.#request(process, () => void objects.set(name, bytes)),
      get: (name) => this.#request(process, () => objects.get(name) ?? null),
      list: (folder) =>
        this.#request(process, () => {
          const inside = [...objects.keys()].filter((name) => name.startsWith(`${folder}/`));
          return [...new Set(inside.map((name) => name.slice(folder.length + 1).split("/")[0] ?? ""))];
        }),
      delete: (folder, names) =>
        this.#request(process, () => {
          for (const name of names) objects.delete(`${folder}/${name}`);
        }),
    };
    return { backupTo: backupTo === "" ? null : store, restoreFrom: restoreFrom === "" ? null : store };
  }

  #request<Result>(process: Clock, effect: () => Result): Promise<Result> {
    const draw = this.#random.nextFloat();
    const delayMs = this.#random.nextFloat() * LATENCY_MS_MAX;
    const { failureRate } = this;
    let result: Result;
    if (draw >= failureRate / 2)
      this.#clock.setTimer(delayMs, () => {
        result = effect();
      });
    return new Promise((resolve, reject) => {
      process.setTimer(2 * delayMs + 1, () =>
        draw < failureRate ? reject(new Error("the bucket is unreachable")) : resolve(result),
      );
    });
  }
}
