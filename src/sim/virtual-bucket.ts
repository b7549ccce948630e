/** An object store on virtual time. A request takes effect even if its process has died or is paused by then. */

import type { Random } from "../foundation/base/random.ts";
import type { NodeOptions } from "../foundation/config/options.ts";
import type { Clock } from "../foundation/ports/clock.ts";
import { CHAINS } from "../streams/backup/archive/layout.ts";
import type { BackupStores, ObjectStore, Spool } from "../streams/backup/object-store.ts";

const LATENCY_MS_MAX = 40;
/** Uploads up to this size do not queue behind larger ones. */
const PACKET_BYTES = 4_096;

/** The bytes of an upload, or the download of a segment. */
type Load = number | "segment";

export class VirtualBucket {
  readonly objects = new Map<string, Uint8Array>();
  /** The share of requests that fail, before or after they take effect. */
  failureRate = 0;
  /** Whether `create` refuses to overwrite. Set it before any node starts. */
  hasConditions = true;
  /** The speed of uploads, which share one link and take turns on it. */
  uploadBytesPerMs = Number.POSITIVE_INFINITY;
  /** Added to every download of a segment. */
  downloadDelayMs = 0;
  #linkFreeAtMs = 0;
  readonly #clock: Pick<Clock, "setTimer" | "nowMs">;
  readonly #random: Random;

  constructor(clock: Pick<Clock, "setTimer" | "nowMs">, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  storesFor(process: Clock, { backupTo, restoreFrom }: NodeOptions): BackupStores {
    const store = storeOver(
      this.objects,
      (effect, load) => this.#request(process, effect, load),
      this.hasConditions,
    );
    return {
      backupTo: backupTo === "" ? null : { ...store, openSpool },
      restoreFrom: restoreFrom === "" ? null : store,
    };
  }

  /** A copy of the present contents that responds at once, for checkers. */
  snapshot(): ObjectStore {
    return storeOver(new Map(this.objects), async (effect) => effect(), true);
  }

  #request<Result>(process: Clock, effect: () => Result, load?: Load): Promise<Result> {
    const draw = this.#random.nextFloat();
    const delayMs = this.#random.nextFloat() * LATENCY_MS_MAX;
    const transferMs = this.#transferMs(load);
    const { failureRate } = this;
    let result: Result;
    if (draw >= failureRate / 2)
      this.#clock.setTimer(transferMs + delayMs, () => {
        result = effect();
      });
    return new Promise((resolve, reject) => {
      process.setTimer(transferMs + 2 * delayMs + 1, () =>
        draw < failureRate ? reject(new Error("the bucket is unreachable")) : resolve(result),
      );
    });
  }

  #transferMs(load: Load | undefined): number {
    if (load === undefined) return 0;
    if (load === "segment") return this.downloadDelayMs;
    const ownMs = load / this.uploadBytesPerMs;
    if (load <= PACKET_BYTES || ownMs === 0) return ownMs;
    const nowMs = this.#clock.nowMs();
    this.#linkFreeAtMs = Math.max(this.#linkFreeAtMs, nowMs) + ownMs;
    return this.#linkFreeAtMs - nowMs;
  }
}

function openSpool(): Spool {
  const pieces: Uint8Array[] = [];
  return {
    add: async (bytes) => void pieces.push(bytes),
    async *pieces() {
      yield* pieces;
    },
    close: async () => {},
  };
}

function storeOver(
  objects: Map<string, Uint8Array>,
  request: <Result>(effect: () => Result, load?: Load) => Promise<Result>,
  hasConditions: boolean,
): ObjectStore {
  const inside = (folder: string) =>
    [...objects].flatMap(([name, bytes]) =>
      name.startsWith(`${folder}/`) ? [{ name: name.slice(folder.length + 1), bytes: bytes.length }] : [],
    );
  return {
    put: (name, bytes) => request(() => void objects.set(name, bytes), bytes.length),
    create: (name, bytes) =>
      request(() => {
        if (hasConditions && objects.has(name)) return false;
        objects.set(name, bytes);
        return true;
      }),
    get: (name) => request(() => objects.get(name) ?? null, name.startsWith(CHAINS) ? "segment" : undefined),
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
