/** A client of release 0.2.0 knows no placement rules. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { formatAddress } from "../../src/foundation/base/address.ts";
import { openNode } from "../library/read-replica/sources.ts";
import { oldReleaseWithPlainLinks } from "./old-release.ts";

it("a client of 0.2.0 is refused the keys that a rule has moved, and keeps all others", async (context) => {
  const release = oldReleaseWithPlainLinks(context, "0.2.0");
  const { CremaClient } = await import(pathToFileURL(join(release, "dist/src/client-index.js")).href);
  const node = await openNode({ shards: 8 });
  await node.placement.add("q:*:");
  const client = await CremaClient.connect({ nodes: [formatAddress(node.clusterAddress)] });
  onTestFinished(() => client.close());
  const key = "q:a:1";
  await node.put(key, "new");
  await client.put("other", "1");
  const calls = [
    () => client.put(key, "old"),
    () => client.get(key),
    () => client.consistentGet(key),
    () => client.contains(key),
    () => client.delete(key),
    () => client.list(key).shift({ waitMs: 50 }),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow("placement rule");
  const both = [key, "other"].map((key) => ({ type: "put", key, value: "old" }));
  await expect(client.transaction(both)).rejects.toMatchObject({ ambiguous: false });
  expect([await node.consistentGet(key), await client.consistentGet("other")]).toEqual(["new", "1"]);
});
