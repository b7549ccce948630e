/** The resharding controls of the dashboard, on real nodes in a real browser. */
// @tier full-browser
import { expect, it, onTestFinished } from "vitest";
import { DrivenPage } from "../support/driven-page.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { TestCluster } from "./harness.ts";

it.skipIf(lacksPrograms("chromium"))(
  "previews, starts, pauses and resumes a split, for users with the right only",
  async () => {
    const cluster = new TestCluster();
    const [first] = await cluster.start(3, { shards: "2" });
    const page = await DrivenPage.open(`http://${first.ready.http}/`);
    onTestFinished(() => page.close());
    const shown = (text) => expect.poll(() => page.text()).toContain(text);
    const choose = (name, value) =>
      page.evaluate(
        `Object.assign(document.querySelector("select[name=${name}]"), { value: "${value}" }).dispatchEvent(new Event("change"))`,
      );
    const confirm = async (button, question, yes) => {
      await shown(button);
      await page.click(".resharding button", button);
      await shown(question);
      await page.click("dialog button", yes);
    };
    const order = async (path, body) => {
      const init = {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      };
      expect((await fetch(`http://${first.ready.http}${path}`, init)).status).toBe(200);
    };

    await shown("Shards: 2. Replication factor: 3.");
    await choose("replicationFactor", 5);
    await shown("Not possible: 5 replicas need 5 members");
    expect(await page.text()).not.toContain("Apply");
    await choose("replicationFactor", 3);
    await choose("shards", 1);
    await shown("A merge takes half as much memory again");
    await choose("shards", 4);
    await shown("Rebalancing will add 0 replicas");
    await expect.poll(() => page.text()).not.toContain("A merge takes");
    expect((await first.status()).shardCount).toBe(2);
    await confirm("Apply", "Split into 4 shards?", "Start");
    await shown("split complete: the cluster has 4 shards");

    await order("/admin/reshard", { shards: 64, wait: false });
    await order("/admin/reshard/pause", {});
    await shown("of 64 shards; the split is paused");
    await confirm("Resume split", "Resume the split?", "Resume");
    await shown("64 of 64 shards led");
    await shown("Shards: 64.");
    await order("/admin/reshard", { shards: 1, wait: false });
    await order("/admin/reshard/pause", {});
    await shown("on the way to 1; the merge is paused");
    await shown("Resume merge");
    await order("/admin/reshard", { shards: 64 });
    await choose("shards", "auto");
    await confirm("Apply", "Split and merge shards automatically?", "Start");
    await shown("Shards: 64, automatic.");
    expect(page.errors).toEqual([]);

    await order("/users/set", { name: "viewer", rules: ["on", ">a-long-password", "+crema|status"] });
    await order("/users/set", { name: "default", rules: ["resetpass", ">another-long-password"] });
    await page.navigate(`http://viewer:a-long-password@${first.ready.http}/`);
    await shown("Shards: 64, automatic.");
    expect(await page.evaluate("document.querySelectorAll('.resharding select').length")).toBe(0);
  },
);
