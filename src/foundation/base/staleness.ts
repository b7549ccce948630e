/**
 * The bound of everything that is served without asking a leader: local reads, near caches, live maps and the logins of the cluster's
 * users. Each of them reflects all that was acknowledged more than this many milliseconds ago.
 * @see docs/decisions/0082-staleness-bound.md
 */
export const STALE_MS_MAX = 5_000;
