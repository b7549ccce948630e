/**
 * A shop that runs on any number of servers behind a load balancer. What all of them have to agree on is in Crema: sessions, how often
 * somebody has asked, and prices that a slow database tells.
 *
 *   npm install ./crema-node-*.tgz express express-session express-rate-limit
 *   NODES=10.0.0.5:7946,10.0.0.6:7946 SECRET_FILE=cluster.key SESSION_SECRET=... node server.mjs
 */
import { setTimeout as delay } from "node:timers/promises";
import { CremaClient } from "crema-node/client";
import { CremaRateLimitStore } from "crema-node/express-rate-limit";
import { CremaSessionStore } from "crema-node/express-session";
import express from "express";
import { rateLimit } from "express-rate-limit";
import session from "express-session";

const {
  NODES = "127.0.0.1:7946",
  SECRET_FILE,
  SESSION_SECRET = "only to try it",
  PORT = "8080",
} = process.env;

const cache = await CremaClient.connect({
  nodes: NODES.split(","),
  ...(SECRET_FILE === undefined ? {} : { secretFile: SECRET_FILE }),
  // Longer than a shard is ever without a leader when its machine dies.
  requestTimeoutMs: 30_000,
});
const prices = cache.namespace("price", { ttlMs: 3_000 });

/** Takes long, and would take longer if all servers asked for the same at once. */
async function askDatabase(product) {
  console.log(`${Date.now()} the database is asked for ${product}`);
  await delay(300);
  return { product, cents: 100 * product.length };
}

const shop = express();
// The address of a browser is what the load balancer says.
shop.set("trust proxy", 1);
shop.use(rateLimit({ store: new CremaRateLimitStore(cache), windowMs: 3_600_000, limit: 100_000 }));
shop.use(
  session({
    store: new CremaSessionStore(cache),
    secret: SESSION_SECRET,
    resave: false,
    saveUninitialized: false,
    cookie: { maxAge: 3_600_000, sameSite: "lax" },
  }),
);
shop.get("/:product", async ({ params, session }, response) => {
  session.seen = (session.seen ?? 0) + 1;
  const price = await prices.getOrSet(params.product, () => askDatabase(params.product));
  response.json({ ...price, seen: session.seen });
});

const server = shop.listen(Number(PORT), () => console.log(`listens on port ${server.address().port}`));
process.once("SIGTERM", () => server.close(() => cache.close()));
