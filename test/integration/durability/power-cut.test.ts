/**
 * Three machines that sync late lose their power at once, and of what was not synced one page is missing where later ones are there. Nobody puts
 * a store aside, and whatever was synced is served.
 */
// @tier long
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { RespClient } from "../../support/resp-client.ts";
import { DurableFleet } from "./durable-fleet.ts";

const KEYS = 60;
const PAGE_BYTES = 4_096;
const VALUE = "v".repeat(PAGE_BYTES);
/** Longer than this test takes. */
const LATE = { fsync: "interval:60000" };

it("a fleet that lost unsynced pages serves all that was synced", async () => {
  const fleet = await DurableFleet.start(3, LATE);
  const members = [0, 1, 2];
  const ids = members.map((member) => fleet.node(member).ready.nodeId);
  await writeKeys(fleet, "synced");
  await fleet.kill(members);

  // A start syncs what the log holds.
  await Promise.all(members.map((member) => fleet.launch(member).untilReady()));
  await fleet.cluster.untilSettled();
  let before: readonly number[];
  let syncs: string;
  // An election syncs everything before it, and after a start leaders still move: whatever they synced is not lost with the power.
  do {
    before = members.map((member) => logBytes(fleet, member));
    syncs = await syncsOf(fleet);
    await writeKeys(fleet, "later");
  } while ((await syncsOf(fleet)) !== syncs);
  await fleet.kill(members);
  for (const member of members) {
    const begin = before[member] ?? 0;
    const middle = (begin + logBytes(fleet, member)) / 2;
    expect(middle - begin, "pages were written").toBeGreaterThan(4 * PAGE_BYTES);
    fleet.overwriteLog(member, Math.floor(middle / PAGE_BYTES) * PAGE_BYTES, new Uint8Array(PAGE_BYTES));
  }

  const back = members.map((member) => fleet.launch(member));
  await Promise.all(back.map((node) => node.untilReady()));
  await fleet.cluster.untilSettled();
  expect(members.map((member) => fleet.node(member).ready.nodeId)).toEqual(ids);
  for (const port of fleet.respPorts) {
    const client = await RespClient.open(port);
    const found = await Promise.all(keys("synced").map((key) => client.ask("GET", key)));
    expect(found.filter((value) => value === VALUE)).toHaveLength(KEYS);
    client.close();
  }
});

function keys(name: string): readonly string[] {
  return Array.from({ length: KEYS }, (_, at) => `${name}:${at}`);
}

async function writeKeys(fleet: DurableFleet, name: string): Promise<void> {
  const client = await RespClient.open(fleet.respPorts[0] ?? 0);
  await Promise.all(keys(name).map((key) => client.ask("SET", key, VALUE)));
  client.close();
}

/** How often each member has synced. */
async function syncsOf(fleet: DurableFleet): Promise<string> {
  const pages = [0, 1, 2].map((member) => fleet.node(member).httpText("/metrics"));
  const counts = (await Promise.all(pages)).map((page) => /^crema_store_syncs_total (\d+)$/m.exec(page)?.[1]);
  expect(counts).not.toContain(undefined);
  return counts.join();
}

function logBytes(fleet: DurableFleet, member: number): number {
  const folder = join(fleet.dataDir(member), "log");
  const logs = readdirSync(folder).filter((file) => file.endsWith(".log"));
  return logs.reduce((sum, log) => sum + statSync(join(folder, log)).size, 0);
}
