/**
 * Money goes from account to account, on any shards, while nodes are killed, stand still and are cut off. Whoever reads all accounts at one
 * moment finds as much as there was in the beginning: nothing is ever lost, doubled or seen on its way.
 */
// @tier full-timing
import { setTimeout as delay } from "node:timers/promises";
import { expect } from "vitest";
import { Bank } from "./bank.ts";
import { LONG, Stopwatch, tell } from "./figures.ts";
import { HostFleet } from "./host-fleet.ts";
import { itOnHosts } from "./hosts.ts";
import { LoopingClients } from "./looping-clients.ts";

const HOSTS = [0, 1, 2];
const TROUBLE_MS = 2_000;
/** Troubles go on for so long at least, each kind at least once. */
const LEAST_MS = LONG ? 60_000 : 0;
const THINK_MS = 5;

itOnHosts("the sum of all accounts is exact at every read, whatever happens to the nodes", async () => {
  const { fleet } = await HostFleet.start(HOSTS.length);
  const clients = new LoopingClients(() =>
    HOSTS.map((host) => fleet.node(host)).flatMap((node) => (node.isReady ? [node.ready.resp] : [])),
  );
  const bank = new Bank(clients, THINK_MS);
  const since = new Stopwatch();
  do
    for (const host of HOSTS) {
      await cause(fleet, host);
      await fleet.cluster.untilSettled();
    }
  while (since.ms < LEAST_MS);
  await clients.stop();
  const { transfers, audits, refused } = bank;
  tell(`bank: ${transfers} transfers and ${audits} audits in ${since.ms} ms, ${refused} requests refused`);
  expect(bank.wrong).toEqual([]);
  expect(Math.min(transfers, audits)).toBeGreaterThan(0);
});

/** Something else on each host. */
async function cause(fleet: HostFleet, host: number): Promise<void> {
  const node = fleet.node(host);
  if (host === 0) {
    await node.kill();
    await fleet.launch(host, { seed: fleet.seeds([1, 2]) }).untilReady();
  } else if (host === 1) {
    node.signal("SIGSTOP");
    await delay(TROUBLE_MS);
    node.signal("SIGCONT");
  } else {
    fleet.hosts.split([host], [0, 1]);
    await delay(TROUBLE_MS);
    fleet.hosts.heal();
  }
}
