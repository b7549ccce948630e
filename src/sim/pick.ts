import type { Random } from "../foundation/base/random.ts";

/** Draws one of `items`, which must not be empty. */
export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[random.nextBelow(items.length)] as Item;
}
