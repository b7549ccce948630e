/** What a program can say about an eventual keyspace. The members tell each other of it like of any other value. */
import { CONSISTENCIES, type Consistency, checkConsistency } from "./consistency.ts";

/** The settings of an eventual keyspace. */
export interface KeyspaceSettings {
  /** The number of members that hold each key. Default `all`. */
  readonly replicas: "all" | number;
  /** The zones whose members hold the keyspace; empty for all zones. */
  readonly zones: readonly string[];
  /** Maximum lifetime of a value after it is written, in milliseconds; 0 for no limit. */
  readonly ttlMs: number;
  /** With `disk`, members that have a data directory also store the keyspace there. Default `disk`. */
  readonly storage: "memory" | "disk";
  /** The default consistency of calls. Default `one-if-reachable`. */
  readonly consistency: Consistency;
}

export const DEFAULT_SETTINGS: KeyspaceSettings = Object.freeze({
  replicas: "all",
  zones: Object.freeze([]),
  ttlMs: 0,
  storage: "disk",
  consistency: "one-if-reachable",
});

export const REPLICAS_MAX = 64;
const TTL_MS_MAX = 2 ** 47;

/** What members know of the settings of one keyspace. */
export interface KeyspaceRecord {
  /** null: nobody has given it any, or it was dropped. */
  readonly settings: KeyspaceSettings | null;
  /** What was written before is gone: the keyspace was dropped then. */
  readonly erasedMs: number;
  /** Values and set members written before this had expired under an earlier `ttlMs`, and stay expired. Default 0. */
  readonly expiredMs?: number;
}

export const NO_RECORD: KeyspaceRecord = Object.freeze({ settings: null, erasedMs: 0 });

/** Fills in defaults and validates. Throws `TypeError` or `RangeError` naming the setting. */
export function resolveSettings(given: Partial<KeyspaceSettings>): KeyspaceSettings {
  for (const name of Object.keys(given))
    if (!Object.hasOwn(DEFAULT_SETTINGS, name)) throw new TypeError(`unknown keyspace setting '${name}'`);
  const defined = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  const { replicas, zones, ttlMs, storage, consistency } = { ...DEFAULT_SETTINGS, ...defined };
  const isCount = Number.isInteger(replicas) && Number(replicas) >= 1 && Number(replicas) <= REPLICAS_MAX;
  if (replicas !== "all" && !isCount)
    throw new RangeError(`replicas must be 'all' or 1 .. ${REPLICAS_MAX}, got ${String(replicas)}`);
  if (!Array.isArray(zones) || zones.some((zone) => typeof zone !== "string"))
    throw new TypeError("zones must be an array of strings");
  if (!(ttlMs >= 0 && ttlMs <= TTL_MS_MAX))
    throw new RangeError(`ttlMs must be 0 .. ${TTL_MS_MAX}, got ${ttlMs}`);
  if (storage !== "memory" && storage !== "disk")
    throw new TypeError(`storage must be 'memory' or 'disk', got ${String(storage)}`);
  checkConsistency(consistency);
  return Object.freeze({ replicas, zones: [...zones], ttlMs: Math.ceil(ttlMs), storage, consistency });
}

export function encodeSettings({ settings, erasedMs, expiredMs = 0 }: KeyspaceRecord): string {
  const marks = expiredMs > erasedMs ? { erasedMs, expiredMs } : { erasedMs };
  if (settings === null) return JSON.stringify(marks);
  const zones = settings.zones.map((zone) => encodeURIComponent(zone));
  return JSON.stringify({ settings: { ...settings, zones }, ...marks });
}

/** A newer release may say more, or what is not understood: that counts as the default. */
export function decodeSettings(text: string): KeyspaceRecord {
  const given = parsed(text);
  const erasedMs = typeof given.erasedMs === "number" ? given.erasedMs : 0;
  const expiredMs = typeof given.expiredMs === "number" ? given.expiredMs : 0;
  if (typeof given.settings !== "object" || given.settings === null)
    return { settings: null, erasedMs, expiredMs };
  const { replicas, zones, ttlMs, storage, consistency } = given.settings as Readonly<
    Record<string, unknown>
  >;
  const settings: KeyspaceSettings = {
    replicas: typeof replicas === "number" ? replicas : "all",
    zones: Array.isArray(zones) ? zones.map((zone) => decodeURIComponent(String(zone))) : [],
    ttlMs: typeof ttlMs === "number" ? ttlMs : 0,
    storage: storage === "memory" ? "memory" : "disk",
    consistency: CONSISTENCIES.find((level) => level === consistency) ?? DEFAULT_SETTINGS.consistency,
  };
  return { settings, erasedMs, expiredMs };
}

/** The text of `winner` with the drop and expiry times of `loser`, where these are later; null if none is. */
export function withMarksOf(winner: string, loser: string): string | null {
  const [kept, lost] = [decodeSettings(winner), decodeSettings(loser)];
  const erasedMs = Math.max(kept.erasedMs, lost.erasedMs);
  const expiredMs = Math.max(kept.expiredMs ?? 0, lost.expiredMs ?? 0);
  if (erasedMs === kept.erasedMs && expiredMs <= Math.max(erasedMs, kept.expiredMs ?? 0)) return null;
  // The settings are copied as they are: a newer release may have written them.
  return JSON.stringify({ ...parsed(winner), erasedMs, expiredMs });
}

function parsed(text: string): Readonly<Record<string, unknown>> {
  const value: unknown = JSON.parse(text);
  return typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>) : {};
}
