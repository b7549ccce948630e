/**
 * The dashboard of the largest cluster, in a real browser on a small telephone.
 */
// @tier full-browser
import { expect, it, onTestFinished } from "vitest";
import { waitUntil } from "../integration/wait-until.ts";
import { openHttpDoor } from "../servers/http/http-fixture.ts";
import { DrivenPage } from "../support/driven-page.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { faintTexts } from "./contrast.ts";
import { drawnCluster } from "./drawn-cluster.ts";

it.skipIf(lacksPrograms("chromium"))(
  "shows 250 machines and 4,096 shards on a telephone, and is used by keys",
  async () => {
    const { status, rebalance } = drawnCluster(250, 4_096);
    const { admin, server } = await openHttpDoor();
    onTestFinished(() => server.close());
    admin.clusterStatus = async () => status;
    admin.rebalanceStatus = async () => rebalance;
    const looks = { width: 375, height: 700, isDark: true };
    const page = await DrivenPage.open(`http://127.0.0.1:${server.address.port}/`, looks);
    onTestFinished(() => page.close());
    await waitUntil("all is drawn", 60_000, async () => (await page.text()).includes("248 of 250") || null);

    const counted = "['.machine', '.shards .cell'].map((each) => document.querySelectorAll(each).length)";
    expect(await page.evaluate(counted)).toEqual([250, 4_096]);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(375);
    expect(await page.text()).toContain("1 of 4096 shards: no leader");

    await page.evaluate("document.querySelector('.shards').focus()");
    await page.press("End");
    await page.press("ArrowLeft");
    await waitUntil(
      "the shard is told",
      10_000,
      async () => (await page.text()).includes("Shard 4094 is led") || null,
    );

    for (const view of ["load", "keys", "memory", "cluster"]) {
      await page.evaluate(`location.hash = "#${view}"`);
      for (const isDark of [true, false]) {
        await page.look({ ...looks, isDark });
        expect([view, isDark, await faintTexts(page)]).toEqual([view, isDark, []]);
      }
    }
    expect(page.errors).toEqual([]);
  },
);
