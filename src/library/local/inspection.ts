/** Reads that cover a whole store: its keys and its statistics. */
import { Counter, Field } from "./engine/control.ts";
import type { Engine } from "./engine/engine.ts";
import { bytesOfBlocks } from "./engine/layout.ts";
import { scanKeys } from "./engine/operations.ts";
import type { Stripe } from "./engine/stripe.ts";
import type { StoreStats, StripeStats } from "./store-types.ts";

const HASHES = 2 ** 32;

/** Yields the keys in the order of their index pages, with one byte in each code unit. No lock is held between pages. */
export function* binaryKeys(currentEngine: () => Engine, includesExpired = false): Generator<string, void> {
  for (let cursor = 0; cursor < HASHES;) {
    const engine = currentEngine();
    const keys: string[] = [];
    cursor = engine.exclusive(engine.stripeOf(cursor), (stripe) =>
      scanKeys(stripe, cursor, keys, includesExpired),
    );
    yield* keys;
  }
}

export function statsOf(engine: Engine): Omit<StoreStats, "hits" | "misses" | "part" | "log"> {
  const all = engine.stripes.map((stripe) => engine.inspect(stripe, countsOf));
  const total = (name: keyof ReturnType<typeof countsOf>): number =>
    all.reduce((sum, counts) => sum + counts[name], 0);
  return {
    entries: total("entries"),
    memoryBytes: bytesOfBlocks(total("blocks")),
    indexBytes: bytesOfBlocks(total("pages")),
    garbageBytes: total("garbageBytes"),
    maxBytes: engine.parts.settings.maxBytes,
    valueBytesMax: engine.valueBytesMax,
    usesWebAssembly: engine.kernel !== null,
    evictions: total("evictions"),
    expirations: total("expirations"),
    compactions: total("compactions"),
    repairs: total("repairs"),
  };
}

export function stripeStatsOf(engine: Engine): StripeStats[] {
  return engine.stripes.map((stripe) => {
    const { blocks, pages, ...counts } = engine.inspect(stripe, countsOf);
    return { ...counts, memoryBytes: bytesOfBlocks(blocks), indexBytes: bytesOfBlocks(pages) };
  });
}

function countsOf({ state }: Stripe) {
  return {
    entries: state.get(Field.ENTRIES),
    blocks: state.get(Field.BLOCKS),
    pages: state.get(Field.PAGES),
    garbageBytes: state.counter(Counter.DEAD_BYTES),
    evictions: state.counter(Counter.EVICTIONS),
    expirations: state.counter(Counter.EXPIRATIONS),
    compactions: state.counter(Counter.COMPACTIONS),
    repairs: state.counter(Counter.REPAIRS),
  };
}
