/** The parts of the product that a flat node can include. A stage of the price benchmark has one part more than the stage before it. */
export const PARTS = [
  "raft",
  "engine",
  "sessions",
  "rights",
  "limits",
  "meters",
  "history",
  "shards",
] as const;

export type Parts = Readonly<Record<(typeof PARTS)[number], boolean>>;

/** Enables the first `count` parts. */
export function firstParts(count: number): Parts {
  return Object.fromEntries(PARTS.map((name, at) => [name, at < count])) as Parts;
}

export const NODES = 3;
export const READY_LINE = "ready";
