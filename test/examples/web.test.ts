/**
 * Three servers of `examples/web` on a cluster whose machines are all killed and replaced, one after the other, while browsers ask: nobody
 * notices, nothing is counted twice or forgotten, and the slow database is asked once for each product and period.
 */
import { setTimeout as delay } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { TestCluster } from "../integration/harness.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { newKey, SecretFile } from "../support/secret-file.ts";
import { ServerProcess } from "../support/server-process.ts";
import { SHORT_LIFE } from "../support/short-life.ts";

const PRODUCTS = ["tea", "coffee", "cocoa"];
/** As the example has them. */
const PERIOD_MS = 3_000;
const LIMIT = 100_000;
/** Between two requests of a browser: this is about machines that go, not about speed. */
const PAUSE_MS = 50;

/** The channel between them ends with this process, however it ends. */
const END_WITH_PARENT = "data:text/javascript,process.once('disconnect', () => process.exit())";

class Shop extends ServerProcess {
  /** When the database was asked, by product. */
  readonly loads = new Map<string, number[]>();
  port = 0;

  constructor(nodes: readonly string[], secretFile: string) {
    super("shop", [process.execPath, ...SHORT_LIFE, "--import", END_WITH_PARENT, "examples/web/server.mjs"], {
      env: { PATH: process.env.PATH, PORT: "0", NODES: nodes.join(","), SECRET_FILE: secretFile },
      channel: true,
      onLine: (line) => this.#read(line),
    });
  }

  #read(line: string): void {
    const [, port] = /^listens on port (\d+)$/.exec(line) ?? [];
    if (port !== undefined) this.port = Number(port);
    const [, atMs, product = ""] = /^(\d+) the database is asked for (\w+)$/.exec(line) ?? [];
    if (atMs !== undefined) this.loads.set(product, [...(this.loads.get(product) ?? []), Number(atMs)]);
  }
}

/** Goes from server to server with one session, and notes whatever is not as it should be. */
class Browser {
  readonly failures: string[] = [];
  requests = 0;
  remaining = Number.POSITIVE_INFINITY;
  #cookie = "";

  async visit(port: number): Promise<void> {
    const product = PRODUCTS[this.requests % PRODUCTS.length] ?? "";
    const headers = { cookie: this.#cookie };
    const response = await fetch(`http://127.0.0.1:${port}/${product}`, { headers });
    this.#cookie ||= response.headers.getSetCookie()[0]?.split(";")[0] ?? "";
    this.remaining = Number(response.headers.get("x-ratelimit-remaining"));
    const text = await response.text();
    const expected = { product, cents: 100 * product.length, seen: ++this.requests };
    if (text !== JSON.stringify(expected)) this.failures.push(`${response.status}: ${text}`);
  }
}

it("a shop on three servers does not notice that every machine of its cluster is killed and replaced", async () => {
  const secret = new SecretFile(newKey());
  const flags = { ...secret.flags, shards: "4", "dead-grace": "1s", gossip: "local", "log-level": "info" };
  const cluster = new TestCluster();
  const first = [...(await cluster.start(3, flags))];
  const addresses = first.map(({ ready }) => ready.cluster);
  const shops = [1, 2, 3].map(() => new Shop(addresses, secret.path));
  onTestFinished(() => Promise.all(shops.map((shop) => shop.kill())));
  await waitUntil("the servers listen", 20_000, () => shops.every(({ port }) => port !== 0));

  const browsers = [new Browser(), new Browser(), new Browser()];
  let isOver = false;
  const surfing = browsers.map(async (browser, at) => {
    while (!isOver) {
      await browser.visit(shops[(browser.requests + at) % shops.length]?.port ?? 0);
      await delay(PAUSE_MS);
    }
  });
  for (const node of first) {
    await node.kill();
    await cluster.add(flags);
    await cluster.untilSettled();
  }
  isOver = true;
  await Promise.all(surfing);

  expect(browsers.flatMap(({ failures }) => failures)).toEqual([]);
  const requests = browsers.reduce((sum, browser) => sum + browser.requests, 0);
  expect(Math.min(...browsers.map(({ remaining }) => remaining))).toBe(LIMIT - requests);
  for (const product of PRODUCTS) {
    const times = shops.flatMap(({ loads }) => loads.get(product) ?? []).sort((a, b) => a - b);
    const periods = times.slice(1).map((atMs, index) => atMs - (times[index] ?? 0));
    expect(times.length, product).toBeGreaterThan(1);
    expect(Math.min(...periods), product).toBeGreaterThanOrEqual(PERIOD_MS);
  }
});
