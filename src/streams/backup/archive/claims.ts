/**
 * Claims record who may write to a location. Each writer creates the claim with the next number, and so deposes all earlier writers.
 * It rewrites its claim as a heartbeat. Locations of release 0.3.0 have none. @see docs/decisions/0013-backups.md
 */
import { Buffer } from "node:buffer";
import { ANCESTORS, LOCATION_MARK, PREDECESSOR } from "../../../fleet/cluster/settings/restore-state.ts";
import type { SettingChange } from "../../../fleet/cluster/settings/shared-settings.ts";
import { crc32 } from "../../../foundation/encoding/crc32.ts";
import type { ObjectStore } from "../object-store.ts";
import { type Chain, CLAIMS, type Head, listChains, listHeads, listPath } from "./layout.ts";

/** A head, and how long writers have run since they first saw it, by their monotonic clocks. */
export type HeadAge = readonly [head: string, ageMs: number];

/** The last segment that was stored. A listing cannot reveal its loss. */
export interface Tail {
  readonly chain: string;
  readonly sequence: number;
  /** The data did not change after that segment until this wall-clock time. Absent before release 0.5.0. */
  readonly untilMs?: number;
}

export interface Claim {
  readonly cluster: string;
  readonly node: string;
  readonly generation: number;
  readonly writer: string;
  /** A counter that rises each time the claim is rewritten. */
  readonly heartbeat: number;
  /** The cluster has stopped for good, so its successor need not wait. */
  readonly isReleased: boolean;
  /** The writing node is stopping, and the cluster may be. Absent before release 0.5.0. */
  readonly isEnding?: boolean;
  /** The cluster's `--restore-from`, if that is another location. */
  readonly origin: string | null;
  /** The clusters that this one descends from by restores, latest first. */
  readonly ancestors: readonly string[];
  readonly tail: Tail | null;
  readonly headAges: readonly HeadAge[];
}

/** The claims, heads and chains of a location at one moment. */
export interface LocationView {
  /** The numbers of all claims, ascending. */
  readonly numbers: readonly number[];
  /** The owner's latest intact claim. */
  readonly claim: Claim | null;
  /** The cluster of the highest generation; null in an empty location. */
  readonly owner: string | null;
  readonly heads: readonly Head[];
  readonly chains: readonly Chain[];
}

const ANCESTORS_MAX = 32;

export const claimName = (number: number): string => String(number).padStart(12, "0");

/** Encodes a claim as one line of JSON and one line with its CRC-32. */
export function encodeClaim(claim: Claim): Uint8Array {
  const json = JSON.stringify(claim);
  return Buffer.from(`${json}\n${crc32(Buffer.from(json))}\n`);
}

/** Reads a claim. Returns null if it is missing or damaged. */
export async function readClaim(store: ObjectStore, number: number): Promise<Claim | null> {
  const bytes = await store.get(`${CLAIMS}/${claimName(number)}`);
  const [json = "", check] = bytes === null ? [] : Buffer.from(bytes).toString().split("\n");
  return check === String(crc32(Buffer.from(json))) ? JSON.parse(json) : null;
}

/** Returns the numbers of all claims, ascending. */
export async function listClaims(store: ObjectStore): Promise<number[]> {
  return (await store.list(CLAIMS))
    .filter((name) => /^\d{12}$/.test(name))
    .sort()
    .map(Number);
}

/**
 * The claim is read first, so everything that it names was stored before the listings. A `recent` view lacks the chains before the one
 * that the claim names, of which a busy cluster keeps thousands.
 */
export async function viewLocation(
  store: ObjectStore,
  scope: "all" | "recent" = "all",
): Promise<LocationView> {
  const numbers = await listClaims(store);
  let claim: Claim | null = null;
  for (const number of [...numbers].reverse()) claim ??= await readClaim(store, number);
  const from = scope === "recent" ? claim?.tail?.chain : undefined;
  const heads = await listHeads(store, from);
  if (from !== undefined && heads.length === 0) return viewLocation(store);
  const latest = heads.at(-1)?.chain;
  // A cluster of release 0.3.0 takes over without a claim.
  if (claim !== null && claim.generation < (latest?.generation ?? 0)) claim = null;
  const owner = claim?.cluster ?? latest?.cluster ?? null;
  return { numbers, claim, owner, heads, chains: await listChains(store, from) };
}

/** Returns a fingerprint of the location, which changes whenever a writer of any release writes there. */
export async function markOf(store: ObjectStore, { numbers, claim, heads }: LocationView): Promise<string> {
  const head = heads.at(-1);
  const segment = head && (await listPath(store, head.chain)).path.at(-1);
  return [numbers.at(-1), claim?.heartbeat, head?.name, segment?.name].join(" ");
}

/** The settings with which a restored cluster proves that it continues the history of `predecessor`. */
export function successionOf(
  { claim, heads }: LocationView,
  mark: string,
  predecessor: string,
): readonly SettingChange[] {
  const ancestors = new Set([
    predecessor,
    ...(claim === null ? [] : [claim.cluster, ...claim.ancestors]),
    ...heads.map(({ chain }) => chain.cluster).reverse(),
  ]);
  return [
    { kind: "restore", name: PREDECESSOR, value: predecessor },
    { kind: "restore", name: LOCATION_MARK, value: mark },
    { kind: "restore", name: ANCESTORS, value: [...ancestors].slice(0, ANCESTORS_MAX).join() },
  ];
}
