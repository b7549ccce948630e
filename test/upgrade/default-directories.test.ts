/** Release 0.9.0 named the default directory of a cache after its preset. */
import { expect, it } from "vitest";
import { testFolder } from "../integration/durability/backup-process.ts";
import { freePorts, TestCluster } from "../integration/harness.ts";
import { oldRelease } from "./old-release.ts";

it("a member of a cache on disk resumes its default directory of 0.9.0, and that release can return to it", async (context) => {
  const old = oldRelease(context, "0.9.0");
  const cluster = new TestCluster();
  const founder = await cluster
    .launch({ preset: "cache", "data-dir": await testFolder() }, [], [], old)
    .untilReady();
  const flags = { seed: founder.cluster, port: String((await freePorts(1))[0]) };
  const ids = [];
  for (const [preset, release] of [
    [{ preset: "cache" }, old],
    [{ preset: "cache" }, undefined],
    [{}, undefined],
    [{ preset: "cache" }, old],
  ]) {
    const member = cluster.launch({ ...flags, ...preset }, [], [], release);
    ids.push((await member.untilReady()).nodeId);
    expect(member.lines.join("\n")).toContain(`cache-${flags.port}`);
    await member.terminate();
  }
  expect(new Set(ids).size).toBe(1);
});
