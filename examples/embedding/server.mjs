/**
 * A web application with logins. Each of its instances is a member of one Crema cluster, which holds the sessions and feature flags.
 * They survive `pm2 reload` and the crash of an instance. See docs/guides/embedding.md.
 *
 *   npm install ./crema-node-*.tgz express express-session
 *   SESSION_SECRET=... DEMO_PASSWORD=... pm2 start ecosystem.config.cjs
 */
import { once } from "node:events";
import { promisify } from "node:util";
import { CremaSessionStore } from "crema-node/express-session";
import express from "express";
import session from "express-session";
import { openLocalMember } from "./local-member.mjs";

const { SESSION_SECRET, DEMO_PASSWORD, NODE_APP_INSTANCE = "0" } = process.env;
const { HOST = "127.0.0.1", PORT = "8080", CLUSTER_PORT = "7946", ADMIN_PORT = "7980" } = process.env;

const stopping = new AbortController();
// PM2 sends SIGINT; systemd, Docker and Kubernetes send SIGTERM. A repeated signal must not end the hand-over.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => stopping.abort());
const stopRequested = once(stopping.signal, "abort");

async function createApp(node) {
  // As JSON, so that an operator can switch a flag off with `crema set flags:<name> false`.
  const storedFlags = node.namespace("flags", { codec: "json" });
  // Each instance reads the flags from its own copy, which follows the changes of all instances. It closes with the node.
  const flags = await storedFlags.liveMap();
  flags.on("error", (error) => console.error(`feature flags: ${error.message}`));
  const app = express();
  app.use((_request, response, next) => {
    // A busy keep-alive connection would otherwise hold the server open.
    if (stopping.signal.aborted) response.set("connection", "close");
    next();
  });
  app.get("/readyz", (_request, response) => {
    const reason = node.notReadyReason();
    response.status(reason === null ? 200 : 503).json({ reason });
  });
  app.use(
    session({
      store: new CremaSessionStore(node),
      secret: SESSION_SECRET,
      resave: false,
      saveUninitialized: false,
      cookie: { maxAge: 3_600_000, sameSite: "lax" },
    }),
  );
  app.post("/login", express.json(), async (request, response) => {
    const { user, password } = request.body ?? {};
    // A real application checks the user's own password in its database.
    if (typeof user !== "string" || password !== DEMO_PASSWORD) return response.sendStatus(401);
    await promisify(request.session.regenerate).call(request.session);
    request.session.user = user;
    // Saved before the response, so that a login which the browser has seen is replicated.
    await promisify(request.session.save).call(request.session);
    response.json({ user });
  });
  app.get("/me", ({ session: { user } }, response) => {
    if (user === undefined) response.sendStatus(401);
    else response.json({ user, pid: process.pid, flags: Object.fromEntries(flags) });
  });
  app.post("/flags/:name", express.json(), async (request, response) => {
    // A real application allows this only to its administrators.
    if (request.session.user === undefined) return response.sendStatus(401);
    await storedFlags.put(request.params.name, request.body?.on === true);
    response.sendStatus(204);
  });
  app.post("/logout", async (request, response) => {
    await promisify(request.session.destroy).call(request.session);
    response.sendStatus(204);
  });
  return app;
}

async function run() {
  if (!SESSION_SECRET || !DEMO_PASSWORD) throw new Error("set SESSION_SECRET and DEMO_PASSWORD");
  const node = await openLocalMember(
    {
      name: `web-${NODE_APP_INSTANCE}`,
      host: HOST,
      port: Number(CLUSTER_PORT),
      // For the dashboard and the `crema` command, such as `crema recover` after two instances have crashed.
      httpPort: Number(ADMIN_PORT),
      preset: "cache",
      // Feature flags have no TTL, so only sessions are evicted.
      evictionPolicy: "volatile-lfu",
      // The instances share their machine with each other and with the application.
      maxMemoryBytes: 256 * 2 ** 20,
      // Longer than an election, so that requests wait through the crash of another instance.
      requestTimeoutMs: 15_000,
    },
    {
      signal: stopping.signal,
      onLog: (level, message) => level !== "debug" && console.log(`${level}: ${message}`),
      // The node has closed itself, and the supervisor starts a new process.
      onFatal: fail,
    },
  );
  try {
    // The node serves at once. It is ready when it holds its copies, and only then may another instance be stopped.
    const server = (await createApp(node)).listen(Number(PORT), HOST);
    await once(server, "listening");
    await Promise.race([node.waitUntilReady(), stopRequested]);
    if (!stopping.signal.aborted) process.send?.("ready");

    await stopRequested;
    // Requests in flight still need the node.
    await once(server.close(), "close");
  } finally {
    await node.stop();
  }
}

function fail(error) {
  console.error(error);
  process.exit(1);
}

// PM2 only logs an unhandled rejection, and its channel keeps the process alive, so both outcomes exit explicitly.
run().then(
  () => process.exit(0),
  (error) => (error.code === "CREMA_ABORTED" ? process.exit(0) : fail(error)),
);
