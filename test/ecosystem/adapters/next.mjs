/** As Next.js 16 calls its handler: pages have their tags in a header, fetched data has them in what is said about it. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cremaCacheHandler, cremaUseCacheHandler } from "crema-node/next";

export async function attempt(cache) {
  const Handler = cremaCacheHandler(() => cache);
  const [first, second] = [new Handler({}), new Handler({})];
  const folder = mkdtempSync(join(tmpdir(), "crema-next-"));
  writeFileSync(join(folder, "BUILD_ID"), "next build");
  const ofNextBuild = new (cremaCacheHandler(() => cache))({ serverDistDir: join(folder, "server") });
  rmSync(folder, { recursive: true });
  const page = {
    kind: "APP_PAGE",
    html: "<p>Hello</p>",
    rscData: Buffer.from("rsc"),
    segmentData: new Map([["/_tree", Buffer.from("tree")]]),
    headers: { "x-next-cache-tags": "posts,_N_T_/blog" },
    status: 200,
  };
  const data = { kind: "FETCH", data: { body: "e30=", headers: {}, status: 200 }, revalidate: 900 };
  const asked = { kind: "FETCH", tags: ["posts"], softTags: ["_N_T_/blog"] };
  const store = async () => {
    const request = new Handler({});
    await request.set("/blog", page, { cacheControl: { revalidate: 60, expire: 3_600 } });
    await request.set("abc", data, { fetchCache: true, tags: ["posts"] });
  };

  await store();
  const found = await second.get("/blog", { kind: "APP_PAGE" });
  assert.deepEqual(found.value, page);
  assert.ok(Buffer.isBuffer(found.value.rscData) && Date.now() - found.lastModified < 60_000);
  assert.deepEqual(found.cacheControl, { revalidate: 60, expire: 3_600 });
  assert.deepEqual((await second.get("abc", asked)).value, data);
  assert.equal(await ofNextBuild.get("/blog", { kind: "APP_PAGE" }), null);
  assert.deepEqual((await ofNextBuild.get("abc", asked)).value, data);

  await second.revalidateTag("others");
  assert.notEqual(await first.get("/blog"), null);
  await second.revalidateTag(["posts"]);
  assert.deepEqual([await first.get("/blog"), await first.get("abc", asked)], [null, null]);

  // Of the path alone, which fetched data is not stored with.
  await store();
  assert.notEqual(await first.get("/blog"), null);
  await second.revalidateTag("_N_T_/blog");
  assert.equal(await first.get("abc", asked), null);

  await store();
  await second.revalidateTag("posts", { expire: 300 });
  const age = async (key, context) => {
    const { lastModified } = await first.get(key, context);
    return Date.now() - lastModified;
  };
  assert.ok((await age("abc", asked)) > 900_000 && (await age("/blog")) > 60_000);
  await second.revalidateTag("posts", { expire: 0 });
  assert.equal(await first.get("abc", asked), null);

  await keepsRevalidations(cache);
  await sharesResults(cache);
  await worksWithoutCluster();
}

const PAGE = { kind: "APP_PAGE", html: "old", headers: { "x-next-cache-tags": "prices" } };
const STATIC = { cacheControl: { revalidate: false } };

async function keepsRevalidations(cache) {
  const Handler = cremaCacheHandler(() => cache, { prefix: "kept" });
  const read = () => new Handler().get("/", { kind: "APP_PAGE" });
  const render = async (meanwhile = () => {}) => {
    const request = new Handler();
    await request.get("/", { kind: "APP_PAGE" });
    await meanwhile();
    await request.set("/", PAGE, STATIC);
  };
  await render(() => new Handler().revalidateTag("prices"));
  assert.equal(await read(), null);

  await render();
  await new Handler().revalidateTag("prices", { expire: 3_600 });
  const { lastModified, cacheControl } = await read();
  assert.ok(lastModified + cacheControl.revalidate * 1_000 < Date.now());

  // As by eviction, and also for a server that starts afterwards.
  await new Handler().revalidateTag("prices");
  assert.equal(await cache.delete("kept:tags"), true);
  assert.equal(await new (cremaCacheHandler(() => cache, { prefix: "kept" }))().get("/"), null);
  assert.equal(await read(), null);
  await render();
  assert.equal((await read()).cacheControl.revalidate, false);
}

async function sharesResults(cache) {
  const [first, second] = [0, 1].map(() => cremaUseCacheHandler(() => cache));
  const begun = (value = new Response("result").body) => {
    const timestamp = performance.timeOrigin + performance.now();
    return { value, tags: ["own"], stale: 1, revalidate: 60, expire: 600, timestamp };
  };
  assert.equal(await first.get("key", []), undefined);
  const storing = first.set("key", Promise.resolve(begun()));
  assert.equal(await new Response((await first.get("key", [])).value).text(), "result");
  await storing;
  await first.updateTags(["own"], { expire: 60 });
  assert.equal((await second.get("key", [])).revalidate, -1);
  await first.updateTags(["path"]);
  assert.equal(await second.get("key", ["path"]), undefined);

  const overtaken = begun();
  // The handler compares whole milliseconds.
  overtaken.timestamp -= 1;
  await second.updateTags(["own"]);
  await first.get("key", []);
  await first.set("key", Promise.resolve(overtaken));
  assert.equal(await second.get("key", []), undefined);

  const broken = new ReadableStream({ pull: (controller) => controller.error(new Error("failed")) });
  await first.set("broken", Promise.resolve(begun(broken)));
  assert.equal(await first.get("broken", []), undefined);
}

async function worksWithoutCluster() {
  const errors = [];
  const connect = () => Promise.reject(new Error("no cluster"));
  const handler = new (cremaCacheHandler(connect, { onError: ({ message }) => errors.push(message) }))();
  assert.equal(await handler.get("/"), null);
  await assert.rejects(handler.revalidateTag("prices"), /no cluster/);
  assert.deepEqual(errors, ["no cluster"]);
}
