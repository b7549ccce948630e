/** The packages that load asynchronously. They load once, so that later runs never yield to the real event loop. */
import { type KeyHash, loadKeyHash } from "../foundation/sharding/key-hash.ts";
import { loadLruCache } from "../library/api/near/near-cache.ts";

let loading: Promise<KeyHash> | null = null;

/** Resolves with the key hash, which all runs share. */
export function loadPackages(): Promise<KeyHash> {
  loading ??= loadLruCache().then(loadKeyHash);
  return loading;
}
