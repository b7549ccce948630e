import assert from "node:assert/strict";
import cookie from "@fastify/cookie";
import session from "@fastify/session";
import { CremaSessionStore } from "crema-node/fastify-session";
import fastify from "fastify";
import { asking, slowRequest } from "./browser.mjs";

const slow = slowRequest();

export async function attempt(cache) {
  const cookies = new Map();
  const [first, second] = await Promise.all([cache, cache].map((each) => openedApp(each)));
  const [askFirst, askSecond] = [first, second].map((app) => asking(app.listeningOrigin, cookies));
  assert.deepEqual(await askFirst("/visit"), [200, "1"]);
  assert.deepEqual(await askSecond("/visit"), [200, "2"]);
  const [id] = await keysOf(cache);
  const { __fastifySessionMetadata, ...stored } = JSON.parse(await cache.get(`fastify:${id}`));
  assert.deepEqual(Object.keys(stored), ["cookie", "visits"]);
  await slow.around(askSecond, async () => assert.deepEqual(await askFirst("/sign-out"), [200, "gone"]));
  assert.deepEqual(await keysOf(cache), []);
  assert.deepEqual(await askSecond("/visit"), [200, "1"]);
  await Promise.all([first.close(), second.close()]);
  await compareAndSet(new CremaSessionStore(cache, { prefix: "fastify" }));
}

async function compareAndSet(store) {
  const save = (expected, generation, expires) =>
    new Promise((resolve) => {
      const saved = { cookie: { expires }, __fastifySessionMetadata: { generation } };
      store.compareAndSet("id", expected, saved, (error) => resolve(error?.code ?? "saved"));
    });
  assert.equal(await save("id", "id"), "ENOENT");
  await new Promise((resolve) => store.set("id", {}, resolve));
  assert.deepEqual(await Promise.all([save("id", "id"), save("id", "id")]), ["saved", "saved"]);
  assert.deepEqual(await Promise.all([save("id", "new"), save("id", "id")]), ["saved", "ENOENT"]);
  assert.equal(await save("new", "new", new Date(0)), "saved");
  assert.equal(await save("new", "new"), "ENOENT");
}

async function openedApp(cache) {
  const app = fastify({ forceCloseConnections: true });
  const store = new CremaSessionStore(cache, { prefix: "fastify" });
  await app.register(cookie);
  await app.register(session, {
    store,
    secret: "a secret of 32 characters or more",
    cookie: { secure: false },
  });
  app.get("/visit", async (request) => {
    const visits = (request.session.get("visits") ?? 0) + 1;
    request.session.set("visits", visits);
    return String(visits);
  });
  app.get("/slow", async (request) => {
    await slow.handle();
    request.session.set("visits", 100);
    return "slow";
  });
  app.get("/sign-out", async (request) => {
    await request.session.destroy();
    return "gone";
  });
  await app.listen({ host: "127.0.0.1", port: 0 });
  return app;
}

async function keysOf(cache) {
  const keys = [];
  for await (const key of cache.namespace("fastify").keys()) keys.push(key);
  return keys;
}
