/** `examples/embedding` under a real PM2: users stay logged in through a reload of all three instances and the crash of one. */
// @tier full-alone
import { execFile } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, it, onTestFinished, vi } from "vitest";
import { waitUntil } from "../integration/wait-until.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { SHORT_LIFE } from "../support/short-life.ts";

const EXAMPLE = resolve("examples/embedding/ecosystem.config.cjs");
/** An address of its own, so that the instances find only each other. */
const HOST = `127.70.${randomInt(1, 255)}.${randomInt(1, 255)}`;
const PORT = 28_080;
const PASSWORD = "for this test";
const BROWSERS = 3;
const PAUSE_MS = 100;

/** Each request has its own connection, so that PM2 spreads them over the instances. */
function ask(path: string, cookie = "", body = undefined) {
  const headers = { cookie, "content-type": "application/json" };
  const options = { host: HOST, port: PORT, path, method: body ? "POST" : "GET", headers, agent: false };
  return new Promise((resolve, reject) => {
    request({ ...options, signal: AbortSignal.timeout(20_000) }, (response) => {
      const cookie = response.headers["set-cookie"]?.[0].split(";")[0];
      text(response).then((body) => resolve({ status: response.statusCode, cookie, body }), reject);
    })
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

function openPm2() {
  const home = mkdtempSync(join(tmpdir(), "crema-pm2-"));
  const env = {
    PATH: process.env.PATH,
    HOME: home,
    PM2_HOME: home,
    // No version check at the first start or later, and no monitoring agent.
    PM2_DISCRETE_MODE: "true",
    PM2_DISABLE_VERSION_CHECK: "true",
    PM2_NO_INTERACTION: "true",
    HOST,
    PORT: String(PORT),
    CLUSTER_PORT: "27946",
    ADMIN_PORT: "27980",
    SESSION_SECRET: "secret of the test",
    DEMO_PASSWORD: PASSWORD,
  };
  // The example's configuration, with V8 flags that save processor time.
  const config = join(home, "ecosystem.config.cjs");
  const app = `{ ...require(${JSON.stringify(EXAMPLE)}).apps[0], node_args: ${JSON.stringify(SHORT_LIFE)} }`;
  writeFileSync(config, `module.exports = { apps: [${app}] };`);
  const run = (...argv: string[]) => promisify(execFile)("pm2", argv, { env });
  const filesIn = (folder: string) =>
    readdirSync(join(home, folder)).map((name) => readFileSync(join(home, folder, name), "utf8"));
  const logs = () => [readFileSync(join(home, "pm2.log"), "utf8"), ...filesIn("logs")].join("\n");
  onTestFinished(async ({ task }) => {
    if (task.result?.state === "fail") console.error(logs());
    await run("kill");
    rmSync(home, { recursive: true });
  }, 90_000);
  return { config, run, logs, pids: () => filesIn("pids").map(Number) };
}

it.skipIf(lacksPrograms("pm2"))(
  "no user is logged out by a pm2 reload or by a crash, and the logged remedy repairs two crashes",
  { timeout: 240_000 },
  async () => {
    const pm2 = openPm2();
    await pm2.run("start", pm2.config);
    expect((await ask("/me")).status).toBe(401);
    expect((await ask("/login", "", { user: "mallory", password: "wrong" })).status).toBe(401);

    const users: { user: string; cookie: string }[] = [];
    const wrongAnswers: string[] = [];
    const brokenConnections: string[] = [];
    const answeredBy = new Set<number>();
    const flagsOf = new Map<number, object>();
    const check = async ({ user, cookie }) => {
      const { status, body } = await ask("/me", cookie);
      if (status === 200 && JSON.parse(body).user === user) answeredBy.add(JSON.parse(body).pid);
      else wrongAnswers.push(`${user}: ${status} ${body}`);
      if (status === 200) flagsOf.set(JSON.parse(body).pid, JSON.parse(body).flags);
    };
    const logIn = async (user: string) => {
      const { status, cookie, body } = await ask("/login", "", { user, password: PASSWORD });
      if (status === 200) users.push({ user, cookie });
      else wrongAnswers.push(`login of ${user}: ${status} ${body}`);
    };
    await logIn("first");
    let turn = 0;
    let isOver = false;
    const browsers = Array.from({ length: BROWSERS }, async () => {
      while (!isOver) {
        const visit = ++turn % 10 === 0 ? logIn(`user ${turn}`) : check(users[turn % users.length]);
        await visit.catch((error) => brokenConnections.push(String(error)));
        await delay(PAUSE_MS);
      }
    });
    onTestFinished(() => {
      isOver = true;
    });
    /** Resolves to the pids once three instances answer, none of which is among `gone`. */
    const untilServing = (gone: readonly number[]) =>
      waitUntil("three instances answer", 60_000, () => {
        const pids = pm2.pids();
        return pids.length === 3 && pids.every((pid) => answeredBy.has(pid) && !gone.includes(pid)) && pids;
      });

    const started = await untilServing([]);
    await ask("/flags/before", users[0].cookie, { on: true });
    await pm2.run("reload", pm2.config);
    const reloaded = await untilServing(started);
    await ask("/flags/after", users[0].cookie, { on: true });
    await expect
      .poll(() => reloaded.map((pid) => flagsOf.get(pid)))
      .toEqual(Array(3).fill({ before: true, after: true }));
    expect(pm2.logs()).not.toContain("feature flags:");
    expect([...wrongAnswers, ...brokenConnections]).toEqual([]);
    expect(pm2.logs().match(/exited with code \[\d+\] via signal \[\w+\]/g)).toEqual(
      Array(3).fill("exited with code [0] via signal [SIGINT]"),
    );

    process.kill(reloaded[0], "SIGKILL");
    await untilServing([reloaded[0]]);
    isOver = true;
    await Promise.all(browsers);
    for (const user of users) await check(user);
    expect(wrongAnswers).toEqual([]);
    // Only the requests that the killed process had accepted.
    expect(brokenConnections.length).toBeLessThanOrEqual(BROWSERS);

    const crema = (...argv: string[]) =>
      promisify(execFile)(process.execPath, ["dist/cli/crema.js", ...argv]);
    const retried = { timeout: 60_000, interval: 1_000 };
    const anyInstance = Array.from({ length: 8 }, (_, at) => `${HOST}:${27_980 + at}`).join();
    await vi.waitFor(() => crema("status", "--check", "--http", anyInstance), retried);
    const crashed = pm2.pids().slice(0, 2);
    for (const pid of crashed) process.kill(pid, "SIGKILL");
    const [, address] = await waitUntil("the log names a remedy", 60_000, () =>
      /'crema recover'.*--http ([\d.:]+)/.exec(pm2.logs()),
    );
    await vi.waitFor(() => crema("recover", "--force", "--http", address), retried);
    await vi.waitFor(() => crema("status", "--check", "--http", address), retried);
    await check(users[0]);
    expect(wrongAnswers).toEqual([]);

    expect((await ask("/logout", users[0].cookie, {})).status).toBe(204);
    expect((await ask("/me", users[0].cookie)).status).toBe(401);
  },
);
