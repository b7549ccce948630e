/**
 * What two replicas of an eventual keyspace say to each other until they are equal again.
 *
 *     node test/bench/eventual-repair.ts
 *
 * prints the table of decision 0037. In virtual time, so equal in every run.
 */
import { Replica } from "../../src/keyspaces/eventual/replica.ts";
import { writer } from "../keyspaces/crdt/stamps.ts";
import { EventualFleet } from "../sim/eventual-fleet/eventual-fleet.ts";

const KEYS = [10_000, 100_000, 1_000_000];
const DIFFERENCES = [1, 100, 1_000];
const VALUE = "v".repeat(64);
const ID = "vbench";
/** So that both have begun to compare themselves. */
const QUIET_MS = 12_000;

/** By how many records they differed: the bytes that both have sent until they were equal. */
async function repaired(keys: number, differences: readonly number[]): Promise<readonly number[]> {
  const fleet = new EventualFleet(1, 3_600_000);
  const replicas = [1, 2].map((number) => new Replica(writer(number)));
  for (let key = 0; key < keys; key++) {
    const record = { value: VALUE, stamp: { ms: 1, count: 0, writer: writer(1) }, expiresMs: 0 };
    for (const replica of replicas) replica.merge({ id: ID, key: `key:${key}`, record }, 1);
  }
  // Who has something begins to compare it.
  for (const replica of replicas) fleet.join(0, replica);
  const [one, other] = fleet.members;
  if (one === undefined || other === undefined) throw new Error("two have joined");
  const sent = (): number => one.links.counters.bytesSent + other.links.counters.bytesSent;
  const root = (replica: Replica): string => String(replica.collections.get(ID)?.digests.root);
  const bytes: number[] = [];
  for (const count of differences) {
    await fleet.clock.runFor(QUIET_MS);
    const before = sent();
    // Nobody is told: as if the link had been down.
    for (let each = 0; each < count; each++)
      one.replica.write(ID, `key:${each * Math.floor(keys / count)}`, VALUE, 0, fleet.clock.wallMs());
    const isEqual = await fleet.clock.runUntil(() => root(one.replica) === root(other.replica), 60_000);
    if (!isEqual) throw new Error("they do not become equal");
    bytes.push(sent() - before);
  }
  return bytes;
}

const lines = ["| keys | differences | bytes | bytes for each |", "| ---: | ---: | ---: | ---: |"];
for (const keys of KEYS) {
  const bytes = await repaired(keys, DIFFERENCES);
  for (const [at, count] of DIFFERENCES.entries()) {
    const all = bytes[at] ?? 0;
    const cells = [keys, count, all, Math.round(all / count)].map((cell) => cell.toLocaleString("en"));
    lines.push(`| ${cells.join(" | ")} |`);
  }
}
console.log(lines.join("\n"));
