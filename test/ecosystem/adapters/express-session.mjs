import assert from "node:assert/strict";
import { CremaSessionStore } from "crema-node/express-session";
import express from "express";
import session from "express-session";
import { served, slowRequest } from "./browser.mjs";

export async function attempt(cache) {
  const store = new CremaSessionStore(cache, { prefix: "express" });
  const app = express();
  const cookie = { maxAge: 60_000 };
  app.use(
    session({ store, secret: "a secret", resave: false, saveUninitialized: false, rolling: true, cookie }),
  );
  app.get("/visit", (request, response) => {
    request.session.visits = (request.session.visits ?? 0) + 1;
    response.send(String(request.session.visits));
  });
  app.get("/look", (request, response) => response.send(String(request.session.visits)));
  app.get("/sign-in", (request, response, next) =>
    request.session.regenerate((error) =>
      error ? next(error) : response.send(String(request.session.visits)),
    ),
  );
  app.get("/sign-out", (request, response, next) =>
    request.session.destroy((error) => (error ? next(error) : response.send("gone"))),
  );
  const slow = slowRequest();
  app.get("/slow", async (request, response) => {
    await slow.handle();
    request.session.visits = 100;
    response.end();
  });
  await served(app, async (ask) => {
    assert.deepEqual(await ask("/visit"), [200, "1"]);
    assert.deepEqual(await ask("/visit"), [200, "2"]);
    assert.deepEqual(await ask("/look"), [200, "2"]);
    const [key] = await keysOf(cache, "express");
    const { ttlMs } = await cache.getVersioned(`express:${key}`);
    assert.ok(ttlMs > 50_000 && ttlMs <= 60_000, `kept for ${ttlMs} ms`);
    assert.deepEqual(await ask("/sign-in"), [200, "undefined"]);
    await ask("/visit");
    assert.notDeepEqual(await keysOf(cache, "express"), [key]);
    await slow.around(ask, async () => assert.deepEqual(await ask("/sign-out"), [200, "gone"]));
    assert.deepEqual(await keysOf(cache, "express"), []);
  });
}

async function keysOf(cache, prefix) {
  const keys = [];
  for await (const key of cache.namespace(prefix).keys()) keys.push(key);
  return keys;
}
