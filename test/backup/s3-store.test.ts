/** The S3 adapter against scripted responses on loopback. test/integration/durability runs it against a real server. */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { s3Store } from "../../src/buckets/s3-store.ts";

const IDLE_MS = 500;

async function storeOf(respond: RequestListener) {
  vi.stubEnv("AWS_ACCESS_KEY_ID", "dummy");
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "dummy");
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  const server = createServer(respond).listen(0, "127.0.0.1");
  await once(server, "listening");
  const store = s3Store("bucket", "", `http://127.0.0.1:${server.address().port}`, IDLE_MS);
  onTestFinished(() => {
    store.close();
    server.close();
    vi.unstubAllEnvs();
  });
  return store;
}

it("a broken or stalled download is repeated, and a slow one is awaited", async () => {
  let attempts = 0;
  const store = await storeOf(async (_, response) => {
    const attempt = ++attempts;
    response.writeHead(200, { "content-length": 16 }).write("x", () => attempt === 1 && response.destroy());
    for (let left = attempt > 2 ? 15 : 0; left > 0; left--) response.write(await sleep(IDLE_MS / 10, "x"));
  });
  expect(await store.get("object")).toHaveLength(16);
});

it("a truncated listing without a token is refused", async () => {
  const store = await storeOf((_, response) =>
    response.end("<ListBucketResult><Name>bucket</Name><IsTruncated>true</IsTruncated></ListBucketResult>"),
  );
  await expect(store.list("heads")).rejects.toThrow("truncated");
});

it.for([
  [412, false],
  [409, false],
  [501, true],
] as const)(
  "a conditional upload has a checksum, and with status %i returns %s",
  async ([status, isCreated]) => {
    const checksums = new Set();
    const store = await storeOf(({ headers }, response) => {
      checksums.add(headers["content-md5"]);
      response.writeHead(headers["if-none-match"] === "*" ? status : 200).end();
    });
    expect(await store.create("claim", Buffer.from("a"))).toBe(isCreated);
    expect([...checksums]).toEqual(["DMF1ucDxtqgxw5niaXcmYQ=="]);
  },
);
