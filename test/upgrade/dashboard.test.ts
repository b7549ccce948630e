/** The routes of the dashboard in a fleet that still has nodes of release 0.2.0. */
import { expect, it } from "vitest";
import { TestCluster } from "../integration/harness.ts";
import { oldReleaseWithPlainLinks } from "./old-release.ts";

it("a new node lists events and edits keys beside an old one, and says what needs the upgrade", async (context) => {
  const cluster = new TestCluster();
  const old = await cluster
    .launch({ shards: "1" }, [], [], oldReleaseWithPlainLinks(context, "0.2.0"))
    .untilReady();
  const node = await cluster.add();
  await cluster.untilSettled();
  const ask = (path: string, init?: RequestInit) => fetch(`http://${node.ready.http}${path}`, init);

  const { events, silent } = await (await ask("/events/recent")).json();
  expect(events).toContainEqual(
    expect.objectContaining({ event: expect.objectContaining({ type: "joined" }) }),
  );
  expect(silent).toEqual([old.nodeId]);

  await ask("/kv/a", { method: "PUT", body: "old" });
  const { version } = await (await ask("/keys/a")).json();
  await ask("/keys/a", { method: "PUT", headers: { "if-match": `"${version}"` }, body: "new" });
  expect(await (await fetch(`http://${old.http}/kv/a`)).text()).toBe("new");
  expect((await ask("/memory")).status).toBe(409);
});
