/**
 * The dashboard of three real nodes in a real browser: what an operator sees while machines die and leave.
 */
// @tier full-browser
import { writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { expect, it } from "vitest";
import { lacksPrograms } from "../support/requirements.ts";
import { opened, untilShown, WAIT_MS } from "../support/shown-page.ts";
import { TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

/** What browsers make most trouble of, where there is one. */
const HOST = (networkInterfaces().lo ?? []).some(({ family }) => family === "IPv6") ? "::1" : "127.0.0.1";

/** Ada, Bob and Eve. */
async function startNamed(cluster: TestCluster, host: string): Promise<readonly NodeProcess[]> {
  const first = cluster.launch({ host, name: "ada", zone: "north", shards: "16" });
  const seed = (await first.untilReady()).cluster;
  await Promise.all(
    [
      { name: "bob", zone: "south" },
      { name: "eve", zone: "west" },
    ].map((flags) => cluster.launch({ ...flags, host, seed }).untilReady()),
  );
  await cluster.untilSettled();
  return cluster.nodes;
}

it.skipIf(lacksPrograms("chromium"))(
  "shows a cluster whose machines leave and die, and goes on with another node",
  async () => {
    const cluster = new TestCluster();
    const [ada, bob, eve] = await startNamed(cluster, HOST);
    if (ada === undefined || bob === undefined || eve === undefined) throw new Error("three nodes run");
    const page = await opened(`http://${ada.ready.http}/`);
    await untilShown(page, "3 of 3 members alive · 16 of 16 shards led");
    await untilShown(page, "No problems. Can lose a machine: no, all members share one host.");

    await page.evaluate("location.hash = '#load'");
    await waitUntil(
      "every machine has told its figures",
      WAIT_MS,
      async () => (await page.evaluate("document.querySelectorAll('.figures .link').length")) === 3 || null,
    );
    await page.click(".figures .link", "eve");
    await untilShown(page, "Last hour: eve");
    await waitUntil(
      "the curves of eve are drawn",
      WAIT_MS,
      async () => (await page.evaluate("document.querySelectorAll('.curve').length > 0")) || null,
    );
    await page.evaluate("location.hash = '#cluster'");
    await untilShown(page, "Events");

    await page.click(".machine", "eve");
    await waitUntil("eve is shown closely", WAIT_MS, async () => {
      await page.click("dialog button", "Drain");
      return true;
    });
    await untilShown(page, "Drain eve?");
    expect(await page.text()).toContain("each shard would have 2 of its 3 copies");
    expect(eve.exit).toBeNull();
    await page.click("dialog button", "Drain");
    await untilShown(page, "eve has left the cluster.");
    await untilShown(page, "2 of 2 members alive · 16 of 16 shards led");
    expect(await eve.exited).toMatchObject({ code: 0 });
    await cluster.add({ host: HOST, name: "dan" });
    await untilShown(page, "3 of 3 members alive · 16 of 16 shards led");
    await cluster.untilSettled();
    expect(page.errors).toEqual([]);

    const bobsPage = `http://${bob.ready.http}`;
    await ada.kill();
    await waitUntil(
      "the page is that of bob",
      WAIT_MS,
      async () => (await page.evaluate<string>("location.origin")) === bobsPage || null,
    );
    await untilShown(page, `Lost the connection to the node at ${ada.ready.http}.`);
    const death = `member ada at ${ada.ready.cluster} is dead`;
    await untilShown(page, death);
    await untilShown(page, "16 of 16 shards led");

    // A node that joins later has the history, also when no witness is left.
    const late = await cluster.add({ host: HOST, name: "fay" });
    await waitUntil(
      "fay has the events",
      WAIT_MS,
      async () => (await late.httpText("/events/recent")).includes("member-died") || null,
    );
    await Promise.all(cluster.running.filter((node) => node !== late).map((node) => node.kill()));
    await page.navigate(`http://${late.ready.http}/`);
    await untilShown(page, death);
    await untilShown(page, `member eve at ${eve.ready.cluster} left`);
    await untilShown(page, "Problems");
    expect((await page.text()).split(death)).toHaveLength(2);
  },
);

it.skipIf(lacksPrograms("chromium"))(
  "finds, edits and deletes keys, and shows markup in them as text",
  async () => {
    const cluster = new TestCluster();
    const node = cluster.launch({ shards: "2" }, [], ["env", "CREMA_PASSWORD=sesame"]);
    const { http } = await node.untilReady();
    const key = "<script>document.title='taken'</script>";
    const headers = { authorization: "Bearer sesame" };
    const body = "<img src=x onerror=\"document.title='taken'\">";
    await fetch(`http://${http}/kv/${encodeURIComponent(key)}?ttlMs=600000`, {
      method: "PUT",
      headers,
      body,
    });
    const refused = await fetch(`http://${http}/`, {
      headers: { accept: "text/html", authorization: "Bearer x" },
    });
    expect([refused.status, refused.headers.has("www-authenticate")]).toEqual([401, true]);
    expect(await refused.text()).toContain("<h1>Not signed in</h1>");
    const page = await opened(`http://default:sesame@${http}/#keys`);
    await untilShown(page, "Prefix, or pattern");
    await page.evaluate("document.querySelector('#match').value = '<scr'");
    await page.click("form button");
    await untilShown(page, key);
    await page.click("td button", key);
    await untilShown(page, body);
    expect(await page.evaluate("[document.title, document.scripts.length, document.images.length]")).toEqual([
      "Crema",
      1,
      0,
    ]);
    expect(page.errors).toEqual([]);

    const stored = (init: RequestInit = {}) =>
      fetch(`http://${http}/kv/${encodeURIComponent(key)}`, { headers, ...init });
    const edit = async (text: string): Promise<void> => {
      await page.click(".value button", "Edit");
      await untilShown(page, "New value");
      await page.evaluate(`document.querySelector('#edited').value = "${text}"`);
      await page.click(".editor button", "Save");
    };
    await edit("first");
    await untilShown(page, "string, 5 B, expires in");
    await stored({ method: "PUT", body: "another client" });
    await edit("second");
    await untilShown(page, "Not saved: The key was changed");
    expect(await page.evaluate("document.querySelector('#edited').value")).toBe("second");
    await page.click(".value button", "Reload");
    await untilShown(page, "another client");
    await page.click(".value button", "Delete");
    await untilShown(page, "cannot be undone");
    expect((await stored()).status).toBe(200);
    await page.click("dialog button", "Delete");
    await untilShown(page, "Deleted");
    expect((await stored()).status).toBe(404);

    await fetch(`http://${http}/kv/user:1`, { method: "PUT", headers, body });
    await page.evaluate("location.hash = '#memory'");
    await untilShown(page, "user:");
    await page.evaluate("database.value = 3; database.dispatchEvent(new Event('change'))");
    await untilShown(page, "0 B in 0 keys");
  },
);

// `npm run picture` draws it, with the flags of the commands above the picture.
it.runIf(process.env.CREMA_PICTURE)("is in the README as it is", async () => {
  const cluster = new TestCluster();
  const flags = { host: "127.0.0.1", "cluster-enabled": "no" };
  const { cluster: seed, http } = await cluster
    .launch({ ...flags, name: "one", shards: "auto" })
    .untilReady();
  for (const name of ["two", "three"]) await cluster.launch({ ...flags, name, seed }).untilReady();
  await cluster.untilSettled();
  const page = await opened(`http://${http}/`, { width: 1000, height: 760, isDark: false });
  await untilShown(page, "3 of 3 members alive · 1 of 1 shard");
  await untilShown(page, "The cluster is balanced.");
  await waitUntil("the page shows some load", WAIT_MS, async () => {
    for (let number = 0; number < 100; number++)
      for (const init of [{ method: "PUT", body: "x".repeat(1_000) }, {}, {}])
        await (await fetch(`http://${http}/kv/user:${number}`, init)).arrayBuffer();
    return (await page.text()).includes("100 %") || null;
  });
  writeFileSync(process.env.CREMA_PICTURE ?? "", await page.screenshot(false));
});
