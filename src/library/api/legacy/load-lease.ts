/**
 * Programs of release 0.2.0 know no load guards and exclude each other by a lease key. Their clients connect at any cluster version, so
 * every load takes that lease too.
 */
import { binaryFromBytes } from "../../../storage/shard-codec/binary-text.ts";
import { putCommand } from "../cache-values.ts";
import { GUARD_MS, type LoadGuard } from "../computed/load-guard.ts";
import { type LoadRequests, versionAt } from "../computed/load-requests.ts";

/** A lease with this value excludes only programs of release 0.2.0. */
const GUARDED_LEASE = "guarded";

export class LoadLease {
  readonly #requests: LoadRequests;
  readonly #key: string;

  /** `valueKey` is binary. */
  constructor(requests: LoadRequests, valueKey: string) {
    this.#requests = requests;
    this.#key = `lease:${valueKey}`;
  }

  /** Whether a program of release 0.2.0 is loading the value. */
  async isTaken(): Promise<boolean> {
    const lease = await this.#requests.inspect(this.#requests.locate(this.#key));
    return lease !== null && binaryFromBytes(lease.bytes) !== GUARDED_LEASE;
  }

  /** Holds the lease as long as `guard`. Returns false if a program of release 0.2.0 has it. */
  async take(guard: LoadGuard): Promise<boolean> {
    // The lease is outside the user's keys. Without it, such a program may load the same value once more.
    if (this.#requests.source.hasLogin === true) return true;
    const lease = this.#requests.locate(this.#key);
    const put = putCommand(lease.key, GUARDED_LEASE, { ttlMs: GUARD_MS, ifAbsent: true }, 0);
    const reply = await this.#requests.write(lease, { ...put, returnOld: true });
    const [version, holder] = reply as [number | null, string | null];
    if (version !== null) guard.hold(versionAt(lease, version));
    return version !== null || holder === GUARDED_LEASE;
  }
}
