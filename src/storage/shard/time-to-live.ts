/** Special values for expiries, besides milliseconds from the entry's stamp. */

/** `ttlMs` that removes any expiry. */
export const NO_TTL = 0;
/** `ttlMs` that leaves the expiry of an existing key as it is. */
export const KEEP_TTL = -1;
