/** Real builds of Next.js, each served by two servers that share one node. */
// @tier long
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { CremaNode } from "../../src/index.ts";
import { ROOT } from "../architecture/imports.ts";
import { lacks } from "../support/requirements.ts";

const HOSTS = join(ROOT, "test/ecosystem/hosts");
const NEXT = join(HOSTS, "node_modules/next/dist/bin/next");

describe.skipIf(lacks("Next.js", existsSync(NEXT))).each([
  ["classic", "--turbopack"],
  ["components", "--turbopack"],
  ["classic", "--webpack"],
])("the %s site, built with %s", (site, bundler) => {
  const folder = join(HOSTS, "builds", `${site}${bundler}`);
  const children = [];
  let node: CremaNode;
  let servers: string[];
  let price = 1;
  /** The origin answers once this has resolved, with the price at the time of the request. */
  let gate = Promise.resolve();
  let requests = 0;
  const origin = createServer((_request, response) => {
    const text = `price ${price}`;
    requests++;
    void gate.then(() => response.end(text));
  });

  const shown = async (server: number, path: string) => {
    const response = await fetch(servers[server] + path);
    const text = await response.text();
    expect([response.status, response.headers.get("x-middleware")]).toEqual([200, "ran"]);
    return Number(/price (\d+)/.exec(text)?.[1]);
  };
  const records = () => node.sortedSet("site:tags").score("clock");
  /** Next.js answers before it has called the handlers. */
  const revalidate = async (body: object) => {
    const before = await records();
    const response = await fetch(`${servers[0]}/revalidate`, { method: "POST", body: JSON.stringify(body) });
    expect(await response.text()).toBe("done");
    await expect
      .poll(async () => {
        const [clock, all] = [await records(), await node.sortedSet("site:tags").slice()];
        return clock !== before && all.some(({ value, score }) => /^[es]/.test(value) && score === clock);
      })
      .toBe(true);
  };
  const holdOrigin = () => {
    let open = () => {};
    gate = new Promise((resolve) => {
      open = resolve;
    });
    return open;
  };

  beforeAll(async () => {
    node = await CremaNode.open({ port: 0, shards: 16 });
    await once(origin.listen(0, "127.0.0.1"), "listening");
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    for (const part of ["common", site]) cpSync(join(HOSTS, "sites", part), folder, { recursive: true });
    for (const part of ["lib", "package.json"])
      cpSync(join(ROOT, part), join(folder, "node_modules/crema-node", part), { recursive: true });
    // With "type": "module", webpack builds of Next.js 16.5 fail on any edge route.
    writeFileSync(join(folder, "package.json"), "{}");
    const env = {
      ...process.env,
      NODE_ENV: "production",
      NEXT_TELEMETRY_DISABLED: "1",
      SITE: site,
      PACKAGE_ROOT: ROOT,
      PRICE_URL: `http://127.0.0.1:${origin.address().port}/`,
      CREMA_ADDRESS: `127.0.0.1:${node.clusterAddress.port}`,
      CREMA_PREFIX: "site",
    };
    await promisify(execFile)(process.execPath, [NEXT, "build", bundler], { cwd: folder, env });
    // Only the files of the build have the first price from here on.
    await node.namespace("site:entry").clear();
    await node.namespace("site:use-cache").clear();
    price++;
    const serve = () =>
      new Promise<string>((resolve, reject) => {
        const words = [NEXT, "start", "--hostname", "127.0.0.1", "--port", "0"];
        const child = spawn(process.execPath, words, {
          cwd: folder,
          env,
          stdio: ["ignore", "pipe", "inherit"],
        });
        children.push(child);
        child.once("exit", (code) => reject(new Error(`next start ended with ${code}`)));
        child.stdout.on("data", (text) => {
          const [url] = /http:\/\/127\.0\.0\.1:\d+/.exec(String(text)) ?? [];
          if (url !== undefined) resolve(url);
        });
      });
    servers = await Promise.all([serve(), serve()]);
  });

  afterAll(async () => {
    for (const child of children) child.kill("SIGKILL");
    origin.close();
    await node.close();
    rmSync(folder, { recursive: true, force: true });
  });

  test("serves the pages of the build", async () => {
    for (const path of site === "classic" ? ["/price", "/products/1", "/legacy"] : ["/price"])
      expect([await shown(0, path), await shown(1, path)]).toEqual([1, 1]);
  });

  test("serves a stale page at once while it renders the new one", async () => {
    const open = holdOrigin();
    await revalidate({ tag: "prices", profile: "max" });
    expect(await shown(1, "/price")).toBe(1);
    open();
    await expect.poll(() => shown(1, "/price")).toBe(price);
    const asked = requests;
    await expect.poll(() => shown(0, "/price")).toBe(price);
    expect(await shown(0, "/price")).toBe(price);
    expect(requests).toBe(asked);
  });

  test("an expired tag or path applies to the other server at once", async () => {
    for (const body of [{ tag: "prices", profile: { expire: 0 } }, { path: "/price" }]) {
      price++;
      await revalidate(body);
      expect(await shown(1, "/price")).toBe(price);
    }
  });

  test("a revalidation during a rendering is not lost", async () => {
    await revalidate({ tag: "prices", profile: { expire: 0 } });
    const [open, asked] = [holdOrigin(), requests];
    const rendering = shown(1, "/price");
    await expect.poll(() => requests).toBeGreaterThan(asked);
    price++;
    await revalidate({ tag: "prices", profile: { expire: 0 } });
    open();
    await rendering;
    expect(await shown(0, "/price")).toBe(price);
  });

  test("the page of the build does not return when all keys are lost", async () => {
    await node.clear();
    expect([await shown(0, "/price"), await shown(1, "/price")]).toEqual([price, price]);
  });

  if (site === "classic")
    test("an edge route runs without the cache", async () => {
      expect(await shown(0, "/edge")).toBe(price);
    });

  if (site === "components")
    test('the servers share the results of "use cache"', async () => {
      const stored = async () => (await node.entryCount()) > keys;
      const keys = await node.entryCount();
      const first = await shown(0, "/dynamic");
      await expect.poll(stored).toBe(true);
      price++;
      expect(await shown(1, "/dynamic")).toBe(first);
      await revalidate({ tag: "dynamic", profile: { expire: 0 } });
      expect(await shown(1, "/dynamic")).toBe(price);
    });
});
