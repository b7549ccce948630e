/**
 * Two machines under load: the second dies and is started again, then the first is stopped in order, by its closing terminal.
 */
// @tier long
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { TestCluster } from "../harness.ts";
import { WriteLoad } from "../load.ts";
import { waitUntil } from "../wait-until.ts";

it.each(["memory", "disk"])(
  "the death of the second of two machines, and the orderly end of the first, fail no write (%s)",
  async (storage) => {
    const folder = await mkdtemp(join(tmpdir(), "crema-pair-"));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const flagsOf = (machine: string): Readonly<Record<string, string>> =>
      storage === "disk" ? { "data-dir": join(folder, machine) } : {};
    const cluster = new TestCluster();
    const first = cluster.launch(flagsOf("first"));
    await first.untilReady();
    const second = await cluster.add(flagsOf("second"));
    const roles = async (): Promise<readonly object[]> => {
      const { system, shards } = await cluster.status();
      return [system, ...shards].map(({ leader, standby }) => ({ leader, standby }));
    };
    const each = { leader: first.ready.nodeId, standby: second.ready.nodeId };
    await expect.poll(roles).toEqual(Array(1 + (await cluster.untilSettled()).shards.length).fill(each));

    const load = new WriteLoad({ ports: [first.respPort], workers: 2, depth: 4, resend: false }).start();
    const writesGoOn = async () => {
      const before = load.acknowledgedCount;
      await waitUntil("writes go on", 5_000, () => (load.acknowledgedCount > before + 40 ? true : null));
    };
    await writesGoOn();
    await second.kill();
    await writesGoOn();
    const again = await cluster.add(flagsOf("second"));
    expect(again.ready.nodeId === second.ready.nodeId).toBe(storage === "disk");
    await cluster.untilSettled();
    await load.stop();
    expect({ refused: load.refused, unknown: load.unknown }).toEqual({ refused: [], unknown: [] });

    const others = new OtherLoad({ ports: [again.respPort], workers: 2, depth: 4, resend: false }).start();
    await waitUntil("the load runs", 10_000, () => (others.acknowledgedCount > 40 ? true : null));
    first.signal("SIGHUP");
    expect(await first.exited).toEqual({ code: 0, signal: null });
    const before = others.acknowledgedCount;
    await waitUntil("the second serves", 5_000, () => (others.acknowledgedCount > before + 40 ? true : null));
    await others.stop();
    expect({ refused: others.refused, unknown: others.unknown }).toEqual({ refused: [], unknown: [] });
    for (const written of [load, others]) expect(await written.verify(again.respPort)).toEqual([]);
  },
);

/** The same load on keys of its own. */
class OtherLoad extends WriteLoad {
  protected override readonly prefix = "other";
}
