/**
 * Counters that every member can change at any time. Each process that counts has a part of its own, with all that it has ever added and taken off; the
 * counter is the sum of all parts, whatever order they arrive in.
 */
import { groupKey } from "../../keyspaces/crdt/group-key.ts";
import type { LwwRecord } from "../../keyspaces/crdt/lww-map.ts";
import { type Demand, TooFewAnswersError } from "../../keyspaces/eventual/consistency.ts";
import type { Eventual } from "../../keyspaces/eventual/eventual.ts";
import type { Findings } from "../../keyspaces/eventual/stamp-inquiries.ts";

const KNOWN_HERE: Demand = Object.freeze({ consistency: "none", timeoutMs: 1 });

/** Adds `by`, and answers what this node knows of the counter then. */
export async function changeCounter(
  eventual: Eventual,
  id: string,
  counter: string,
  by: number,
  demand: Demand,
  findings: Findings,
): Promise<number> {
  const { replica } = eventual;
  const key = groupKey(counter, replica.clock.writer);
  const collection = replica.collection(id);
  const own = collection.map.get(key);
  // A part from before a drop of the keyspace may not have been swept yet.
  const before = own !== undefined && collection.isLiving(own, 0) ? Number(own.value) : 0;
  await eventual.write(id, key, String(before + by), 0, counter, demand, findings);
  // Who does not hold the counter has only its own part, and need not wait for the others to have counted.
  const reach = eventual.isHere(collection, counter) ? KNOWN_HERE : demand;
  try {
    return countOf(await eventual.read(id, counter, reach));
  } catch (error) {
    if (!(error instanceof TooFewAnswersError)) throw error;
    // The step is counted. An error would invite a retry that counts it twice.
    return before + by;
  }
}

/** The sum of the parts. */
export function countOf(parts: ReadonlyMap<string, LwwRecord>): number {
  let sum = 0;
  for (const { value } of parts.values()) sum += Number(value ?? 0);
  return sum;
}
