/** Deletes the chains that no restore within the retention period needs. */
import type { ObjectStore } from "../../ports/object-store.ts";
import { folderOf, HEADS, type Head, listChains } from "./layout.ts";

/**
 * `heads` is a listing that ends with the caller's own head, so no successor existed. A later one continues that head's chain, which is
 * kept. Restoring `fromMs` needs the last head before it.
 */
export async function prune(store: ObjectStore, heads: readonly Head[], fromMs: number): Promise<void> {
  const own = heads.at(-1)?.chain;
  const firstRecent = heads.findIndex(({ timeMs }) => timeMs > fromMs);
  const keptFrom = (firstRecent < 0 ? heads.length : firstRecent) - 1;
  if (own === undefined) return;
  const isOwnOrAncestor = ({ cluster, generation }: Head["chain"]): boolean =>
    cluster === own.cluster || generation < own.generation;
  const expired = heads.slice(0, Math.max(0, keptFrom)).filter(({ chain }) => isOwnOrAncestor(chain));
  const kept = new Set(heads.slice(Math.max(0, keptFrom)).map(({ chain }) => chain.name));
  // Heads go first, so that an interruption leaves none that names a partly deleted chain.
  await store.delete(
    HEADS,
    expired.map(({ name }) => name),
  );
  const oldestKept = [...kept].sort()[0] ?? "";
  for (const chain of await listChains(store))
    if (chain.name < oldestKept && isOwnOrAncestor(chain))
      await store.delete(folderOf(chain), await store.list(folderOf(chain)));
}
