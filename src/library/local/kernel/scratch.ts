/** The space through which one thread passes keys to the kernel and receives values. */

/** Keys of one batch: about as many cache misses as a processor keeps in flight. */
export const GROUP_KEYS = 16;
/** The size of a slot that holds a short key with its padding. */
export const KEY_SLOT_BYTES = 64;
/** The longest value that the kernel reads. The engine copies longer ones itself, which saves the copy to the scratch space. */
export const VALUE_BYTES_MAX = 512;

export const KEYS_AT = 0;
export const HASHES_AT = KEYS_AT + GROUP_KEYS * KEY_SLOT_BYTES;
export const LENGTHS_AT = HASHES_AT + 4 * GROUP_KEYS;
export const OFFSETS_AT = LENGTHS_AT + 4 * GROUP_KEYS;
export const FENCE_AT = OFFSETS_AT + 4 * GROUP_KEYS;
export const OUTPUT_AT = FENCE_AT + 64;
export const SCRATCH_BYTES = 12 * 1024;
export const OUTPUT_BYTES = SCRATCH_BYTES - OUTPUT_AT;

/** Results of a read besides a length, and a flag that may accompany a length. */
export const DECLINED = -3;
export const IS_ASCII = 1 << 16;
