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
  /** Whether `create` refuses to overwrite. Set it before any node starts. */
  hasConditions = true;
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #random: Random;

  constructor(clock: Pick<Clock, "setTimer">, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  storesFor(process: Clock, { backupTo, restoreFrom }: NodeOptions): BackupStores {
    const store = storeOver(this.objects, (effect) => this.#request(process, effect), this.hasConditions);
    return { backupTo: backupTo === "" ? null : store, restoreFrom: restoreFrom === "" ? null : store };
  }

  /** A copy of the present contents that responds at once, for checkers. */
  snapshot(): ObjectStore {
    return storeOver(new Map(this.objects), async (effect) => effect(), true);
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

function storeOver(
  objects: Map<string, Uint8Array>,
  request: <Result>(effect: () => Result) => Promise<Result>,
  hasConditions: boolean,
): ObjectStore {
  const inside = (folder: string) =>
    [...objects].flatMap(([name, bytes]) =>
      name.startsWith(`${folder}/`) ? [{ name: name.slice(folder.length + 1), bytes: bytes.length }] : [],
    );
  return {
    put: (name, bytes) => request(() => void objects.set(name, bytes)),
    create: (name, bytes) =>
      request(() => {
        if (hasConditions && objects.has(name)) return false;
        objects.set(name, bytes);
        return true;
      }),
    get: (name) => request(() => objects.get(name) ?? null),
    list: (folder) => request(() => [...new Set(inside(folder).map(({ name }) => name.split("/")[0] ?? ""))]),
    describe: (folder) =>
      request(
        () => new Map(inside(folder).map(({ name, bytes }) => [name, { bytes, version: String(bytes) }])),
      ),
    delete: (folder, names) =>
      request(() => {
        for (const name of names) objects.delete(`${folder}/${name}`);
      }),
  };
}
