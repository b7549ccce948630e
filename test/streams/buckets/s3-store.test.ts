/** The S3 adapter against scripted responses on loopback. test/integration/durability runs it against a real server. */
// @tier full-timing
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { takeInventory } from "../../../src/streams/backup/archive/inventory.ts";
import { chainOf, headOf, segmentAfter, writerName } from "../../../src/streams/backup/archive/layout.ts";
import { s3Store } from "../../../src/streams/buckets/s3-store.ts";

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
    const store = await storeOf(({ method, headers }, response) => {
      if (method === "GET") return response.end("of a rival");
      checksums.add(headers["content-md5"]);
      response.writeHead(headers["if-none-match"] === "*" ? status : 200).end();
    });
    expect(await store.create("claim", Buffer.from("a"))).toBe(isCreated);
    expect([...checksums]).toEqual(["DMF1ucDxtqgxw5niaXcmYQ=="]);
  },
);

it("a conditional upload whose response was lost recognises its own object", async () => {
  let stored: string | null = null;
  const store = await storeOf(async (request, response) => {
    if (request.method === "GET") return response.end(stored);
    if (stored !== null) return response.writeHead(412).end();
    stored = await text(request);
    response.destroy();
  });
  expect(await store.create("claim", Buffer.from("mine"))).toBe(true);
  expect(await store.create("claim", Buffer.from("other"))).toBe(false);
});

it("a conflict that leaves no object is a failure, not a rival", async () => {
  const store = await storeOf(({ method }, response) =>
    method === "GET"
      ? response.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>")
      : response.writeHead(409).end("<Error><Code>ConditionalRequestConflict</Code></Error>"),
  );
  await expect(store.create("claim", Buffer.from("a"))).rejects.toThrow("s3://bucket/claim");
});

it("a rewrite that comes too soon for its name is repeated", async () => {
  vi.stubEnv("AWS_MAX_ATTEMPTS", "1");
  const stored = { text: "", atMs: Number.NEGATIVE_INFINITY };
  const store = await storeOf(async (request, response) => {
    const body = await text(request);
    if (performance.now() - stored.atMs < 1_000) return response.writeHead(429).end();
    Object.assign(stored, { text: body, atMs: performance.now() });
    response.end();
  });
  for (const body of ["held", "released"]) await store.put("claim", Buffer.from(body));
  expect(stored.text).toBe("released");
});

it("the deletion of a missing object succeeds, but not that in a missing bucket", async () => {
  const store = await storeOf(({ url }, response) =>
    response.writeHead(404).end(`<Error><Code>${/NoSuch\w+/.exec(url)}</Code></Error>`),
  );
  await store.delete("heads", ["NoSuchKey"]);
  await expect(store.delete("heads", ["NoSuchBucket"])).rejects.toThrow("s3://bucket/heads/NoSuchBucket");
});

it("an inventory marks an archived backup, and omits the empty folder of a deleted one", async () => {
  const [deleted, archived, started] = [1, 2, 3].map((term) =>
    chainOf(1, "a".repeat(16), writerName(term, 1)),
  );
  const object = (key: string, storageClass = "STANDARD") =>
    `<Contents><Key>${key}</Key><Size>1</Size><StorageClass>${storageClass}</StorageClass></Contents>`;
  const first = segmentAfter(null, archived.firstWriter);
  const listings = {
    "heads/": object(`heads/${headOf(archived, archived.firstWriter, 1).name}`),
    "chains/": [deleted, archived, started]
      .map(({ name }) => `<CommonPrefixes><Prefix>chains/${name}/</Prefix></CommonPrefixes>`)
      .join(""),
    [`chains/${archived.name}/`]:
      object(`chains/${archived.name}/${first.name}`, "GLACIER") +
      object(`chains/${archived.name}/${segmentAfter(first, archived.firstWriter).name}`),
    [`chains/${started.name}/`]: object(
      `chains/${started.name}/${segmentAfter(null, started.firstWriter).name}`,
    ),
  };
  const store = await storeOf(({ url }, response) => {
    const prefix = new URL(url, "http://127.0.0.1").searchParams.get("prefix");
    if (prefix !== null)
      response.end(`<ListBucketResult><Name>bucket</Name>${listings[prefix] ?? ""}</ListBucketResult>`);
    else if (url.includes(first.name))
      response.writeHead(403).end("<Error><Code>InvalidObjectState</Code></Error>");
    else response.end("x");
  });
  for (const replay of [null, async () => {}])
    expect((await takeInventory(store, { replay, onProgress() {} })).chains).toMatchObject([
      { chain: archived, state: "archived", problem: expect.stringContaining("archive storage class") },
      { chain: started, state: "incomplete" },
    ]);
});
