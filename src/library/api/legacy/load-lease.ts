/**
 * Programs of release 0.2.0 know no load guards and exclude each other by a lease key. Below `SINCE.loadsWithoutLeases`, every load
 * therefore takes that lease too. From then on, the members take the guard for such programs instead.
 * @see src/servers/client-access/legacy/old-client-loads.ts
 */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { LOAD_LEASE_PREFIX } from "../../../foundation/base/computed-keys.ts";
import { putCommand } from "../cache-values.ts";
import { GUARD_MS, type LoadGuard } from "../computed/load-guard.ts";
import { type LoadRequests, versionAt } from "../computed/load-requests.ts";

/** A lease with this value excludes only programs of release 0.2.0. */
const GUARDED_LEASE = "guarded";

export class LoadLease {
  readonly #requests: LoadRequests;
  readonly #key: string;

  /** Returns the lease of the value at the binary `valueKey`, or null if a load needs none. */
  static of(requests: LoadRequests, valueKey: string): LoadLease | null {
    const { router, hasLogin } = requests.source;
    // The lease is outside a user's keys. Without it, a program of release 0.2.0 may load the same value once more.
    return hasLogin === true || router.allows(SINCE.loadsWithoutLeases)
      ? null
      : new LoadLease(requests, valueKey);
  }

  private constructor(requests: LoadRequests, valueKey: string) {
    this.#requests = requests;
    this.#key = LOAD_LEASE_PREFIX + valueKey;
  }

  /** Whether a program of release 0.2.0 is loading the value. */
  async isTaken(): Promise<boolean> {
    const lease = await this.#requests.inspect(this.#requests.locate(this.#key));
    return lease !== null && lease.stored !== GUARDED_LEASE;
  }

  /** Holds the lease as long as `guard`. Returns false if a program of release 0.2.0 has it. */
  async take(guard: LoadGuard): Promise<boolean> {
    const lease = this.#requests.locate(this.#key);
    const put = putCommand(lease.key, GUARDED_LEASE, { ttlMs: GUARD_MS, ifAbsent: true }, 0);
    const reply = await this.#requests.write(lease, { ...put, returnOld: true });
    const [version, holder] = reply as [number | null, string | null];
    if (version !== null) guard.hold(versionAt(lease, version));
    return version !== null || holder === GUARDED_LEASE;
  }
}
