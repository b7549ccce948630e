/**
 * The dashboard of three real nodes in a real browser: what an operator sees while machines die and leave.
 */
import { writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import { HAS_CHROMIUM } from "../support/chromium.ts";
import { DrivenPage, type Looks } from "../support/driven-page.ts";
import { TestCluster } from "./harness.ts";
import type { NodeProcess } from "./node-process.ts";
import { waitUntil } from "./wait-until.ts";

const WAIT_MS = 60_000;
/** What browsers make most trouble of, where there is one. */
const HOST = (networkInterfaces().lo ?? []).some(({ family }) => family === "IPv6") ? "::1" : "127.0.0.1";

async function opened(url: string, looks?: Looks): Promise<DrivenPage> {
  const page = await DrivenPage.open(url, looks);
  onTestFinished(() => page.close());
  return page;
}

function untilShown(page: DrivenPage, text: string): Promise<true> {
  return waitUntil(
    `the page shows '${text}'`,
    WAIT_MS,
    async () => (await page.text()).includes(text) || null,
  );
}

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

it.skipIf(!HAS_CHROMIUM)(
  "shows a cluster whose machines leave and die, and goes on with another node",
  async () => {
    const cluster = new TestCluster();
    const [ada, bob, eve] = await startNamed(cluster, HOST);
    if (ada === undefined || bob === undefined || eve === undefined) throw new Error("three nodes run");
    const page = await opened(`http://${ada.ready.http}/`);
    await untilShown(page, "3 of 3 members alive · 16 of 16 shards led");
    await untilShown(page, "No problems.");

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
    await untilShown(page, `The node at ${ada.ready.http} was lost.`);
    await untilShown(page, "ada) is dead");
    await untilShown(page, "16 of 16 shards led");
  },
);

it.skipIf(!HAS_CHROMIUM)("finds keys, and shows markup in them as text", async () => {
  const cluster = new TestCluster();
  const node = cluster.launch({ shards: "2" }, [], ["env", "CREMA_PASSWORD=sesame"]);
  const { http } = await node.untilReady();
  const key = "<script>document.title='taken'</script>";
  const headers = { authorization: "Bearer sesame" };
  const body = "<img src=x onerror=\"document.title='taken'\">";
  await fetch(`http://${http}/kv/${encodeURIComponent(key)}?ttlMs=600000`, { method: "PUT", headers, body });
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
});

// `npm run picture` draws it.
it.runIf(process.env.CREMA_PICTURE)("is in the README as it is", async () => {
  const [ada] = await startNamed(new TestCluster(), "127.0.0.1");
  const page = await opened(`http://${ada?.ready.http}/`, { width: 1000, height: 620, isDark: false });
  await untilShown(page, "16 of 16 shards led");
  await untilShown(page, "The cluster is balanced.");
  writeFileSync(process.env.CREMA_PICTURE ?? "", await page.screenshot(false));
});
