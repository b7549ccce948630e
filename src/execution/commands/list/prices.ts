/** Prices of reaching and reading the elements of a list. */

import { copySteps } from "../../../storage/shard/metering/prices.ts";
import type { TextList } from "../../../storage/store/collections/text-list.ts";

/** Counting pages takes a step for this many bytes of elements. */
const SEEK_BYTES_PER_STEP = 8 * 1024;
/** The price of compressing or decompressing the page of one element. */
const COMPRESSED_PAGE_STEPS = 3_000;

const PAGE_BYTES = 2_048;
const STEPS_PER_REPACKED = 3;

/** The price of finding the page of the element at `index`, from the nearer end, and opening it. */
export function seekSteps(list: TextList, index: number): number {
  const distance = Math.max(0, Math.min(index, list.size - index));
  const steps = Math.floor(((distance / list.size) * list.packedBytes) / SEEK_BYTES_PER_STEP);
  return list.savedBytes === 0 ? steps : steps + COMPRESSED_PAGE_STEPS;
}

/** The price of unpacking the elements of one page and packing them again. */
export function repackSteps({ size, packedBytes }: TextList): number {
  return STEPS_PER_REPACKED * Math.min(size, Math.ceil((PAGE_BYTES * size) / packedBytes));
}

/** The price of changing an inner page. A compressed list then checks all its pages. */
export function rewriteSteps(list: TextList): number {
  return repackSteps(list) + (list.depth === 0 ? 0 : copySteps(list.packedBytes / 16));
}

/** The price of decompressing the elements from `first` to `last`. */
export function unpackSteps(list: TextList, first: number, last: number): number {
  return Math.floor(list.savedBetween(first, last) / 2);
}
