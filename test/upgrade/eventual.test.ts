/** Eventual keyspaces with a real member and client of 0.7.0, whose members send writes without an inquiry. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { formatAddress } from "../../src/foundation/base/address.ts";
import { TestCluster } from "../integration/harness.ts";
import { oldRelease } from "./old-release.ts";

it("a new member confirms the writes of 0.7.0, and serves its watches", async (context) => {
  const release = oldRelease(context, "0.7.0");
  const { CremaNode } = await import(pathToFileURL(join(release, "dist/src/index.js")).href);
  const old = await CremaNode.open({ port: 0, shards: 1 });
  onTestFinished(() => old.close());
  const member = new TestCluster().launch({ seed: formatAddress(old.clusterAddress) });
  await member.untilReady();
  const confirmed = { consistency: "one" };
  // The first write may still begin with an inquiry, which tells the old member the other clock.
  for (const value of ["1", "2", "3"]) {
    await old.eventual("flags").put("dark", value, confirmed);
    expect(await member.httpText("/eventual/flags/dark")).toBe(value);
  }

  await old.leave();
  const { CremaClient } = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const client = await CremaClient.connect({ nodes: [member.ready.cluster] });
  onTestFinished(() => client.close());
  const flags = client.eventual("flags");
  const seen = flags.watch()[Symbol.asyncIterator]().next();
  await flags.put("dark", "4");
  expect((await seen).value).toMatchObject({ key: "dark", value: "4" });
});
