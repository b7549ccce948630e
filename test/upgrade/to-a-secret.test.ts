/**
 * A fleet of the last release without a secret gets a secret and then another one, while clients write and read. Nobody notices, and the
 * keys that are gone open nothing.
 */
// @tier long
import { expect, it } from "vitest";
import { DurableFleet } from "../integration/durability/durable-fleet.ts";
import { WriteLoad } from "../integration/load.ts";
import type { NodeProcess } from "../integration/node-process.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { newKey, SecretFile } from "../support/secret-file.ts";
import { oldRelease } from "./old-release.ts";
import { ReadBackLoad } from "./read-back-load.ts";

const MEMBERS = [0, 1, 2];
const FLAGS = { shards: "4", "log-level": "info", "dead-grace": "60s" };

const untilSays = (node: NodeProcess, words: string, times = 1): Promise<boolean> =>
  waitUntil(`${node.label} says: ${words}`, 30_000, () =>
    node.lines.filter((line) => line.includes(words)).length >= times ? true : null,
  );

it("three machines without a secret get one, and then another, under load", async (context) => {
  const old = oldRelease(context);
  const fleet = await DurableFleet.start(3, FLAGS, old);
  const options = { ports: fleet.respPorts, workers: 3, depth: 4, resend: true };
  const loads = [new WriteLoad(options).start(), new ReadBackLoad(options).start()] as const;
  const goOn = async (): Promise<void> => {
    const before = loads.map((load) => load.acknowledgedCount);
    await waitUntil("clients are served", 20_000, () =>
      loads.every((load, at) => load.acknowledgedCount > (before[at] ?? 0) + 20) ? true : null,
    );
  };

  const [first, second] = [newKey(), newKey()];
  const secret = new SecretFile("plain", first);
  fleet.folder = undefined;
  for (const member of MEMBERS) {
    await goOn();
    expect(await fleet.stop(member)).toMatchObject({ code: 0 });
    await fleet.launch(member, { ...secret.flags, insecure: "true" }).untilReady();
    await fleet.cluster.untilSettled();
  }
  const steps = [[first, "plain"], [first], [first, second], [second, first], [second]];
  for (const [step, keys] of steps.entries()) {
    secret.write(...keys);
    await Promise.all(MEMBERS.map((at) => untilSays(fleet.node(at), "the secret has changed", step + 1)));
    await goOn();
  }

  const seed = fleet.node(0).ready.cluster;
  const late = fleet.cluster.launch({ seed, "secret-file": new SecretFile(first).path });
  await untilSays(late, "it has a different secret or none");
  const former = fleet.cluster.launch({ seed }, [], [], old);
  await untilSays(former, "this cluster requires a secret");
  for (const stranger of [late, former]) {
    expect(stranger.isReady).toBe(false);
    await stranger.kill();
  }
  await fleet.cluster.untilSettled();

  await Promise.all(loads.map((load) => load.stop()));
  for (const { refused, unknown } of loads)
    expect({ refused, unknown }).toEqual({ refused: [], unknown: [] });
  expect(loads[1].stale).toEqual([]);
  for (const member of MEMBERS) expect(await loads[0].verify(fleet.node(member).respPort)).toEqual([]);
});
