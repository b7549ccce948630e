/** Real nodes with a server certificate: HTTPS for `crema`, logins for programs, and the renewal of the certificate. */

import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../../src/crema-client.ts";
import { Authority } from "../../support/certificates.ts";
import { cremaWith, testFolder } from "../durability/backup-process.ts";
import { NodeProcess } from "../node-process.ts";

test("crema and CremaClient verify the nodes, and nodes renew their certificate while they run", async () => {
  const folder = await testFolder();
  const path = (name: string): string => join(folder, name);
  const [authority, successor] = ["authority", "successor"].map((name) => new Authority(folder, name));
  const { cert, key } = authority.sign("server", "DNS:cache.test");
  writeFileSync(path("users.acl"), "user default on >root ~* &* +@all\nuser app on >app's ~app:* +@all\n", {
    mode: 0o600,
  });
  const flags = { "server-cert": cert, "server-key": key, "acl-file": path("users.acl") };
  const start = async (more = {}): Promise<NodeProcess> => {
    const node = new NodeProcess(
      "node",
      { ...flags, ...more },
      [],
      ["env", `CREMA_SECRET=${"5a".repeat(32)}`],
    );
    onTestFinished(() => node.kill());
    expect(await node.untilReady()).toMatchObject({ https: true });
    return node;
  };
  const first = await start();
  const second = await start({ seed: first.ready.cluster });
  const trusting = {
    CREMA_PASSWORD: "root",
    CREMA_SERVER_CA: authority.cert,
    CREMA_SERVER_NAME: "cache.test",
  };
  const crema = async (environment, ...argv: string[]): Promise<string> => {
    const { code, output, errors } = await cremaWith(environment, first, ...argv);
    return `${code} ${output}${errors}`;
  };
  const login = { nodes: [first.ready.cluster], user: "app", password: "app's", serverName: "cache.test" };
  const app = await CremaClient.connect({ ...login, serverCa: authority.cert });
  onTestFinished(() => app.close());
  await app.put("app:1", "Alice");
  await expect(app.get("other")).rejects.toMatchObject({ code: "CREMA_NOT_ALLOWED" });

  expect(await crema(trusting, "debug", "--out", path("debug.tgz"))).toMatch(/^0 2 of 2 nodes responded/);
  expect(await crema(trusting, "backup", "--out", path("b.crema"))).toMatch(/^0 4 shards, 1 key /);
  await app.delete("app:1");
  expect(await crema(trusting, "restore", "--merge", path("b.crema"))).toMatch(/^0 /);
  expect(await crema(trusting, "get", "app:1", "--http", `https://${second.ready.http}`)).toBe("0 Alice\n");
  expect(await crema({}, "health")).toContain("If the node has --server-cert, use --http https://");
  const lax = { ...trusting, CREMA_SERVER_CA: successor.cert, NODE_TLS_REJECT_UNAUTHORIZED: "0" };
  expect(await crema(lax, "set", "a", "b")).toMatch(
    /^1 .*certificate that is not trusted .*--server-ca and --server-name\n$/s,
  );

  const renewed = successor.sign("renewed", "IP:127.0.0.1");
  copyFileSync(renewed.key, key);
  copyFileSync(renewed.cert, cert);
  const metrics = () =>
    new Promise((resolve) =>
      get(
        `https://${first.ready.http}/metrics`,
        { ca: readFileSync(successor.cert), auth: "default:root", agent: false },
        (response) => resolve(text(response)),
      ).on("error", resolve),
    ).then(String);
  await expect.poll(metrics, { interval: 250 }).toContain("crema_client_requests_denied_total");
  await (await CremaClient.connect({ ...login, serverName: "127.0.0.1", serverCa: successor.cert })).close();

  // A connection that never begins its handshake does not delay the stop.
  const idle = connect(Number(second.ready.http.split(":")[1]), "127.0.0.1").on("error", () => {});
  await once(idle, "connect");
  await app.close();
  process.kill(second.pid, "SIGTERM");
  expect((await second.exited).code).toBe(0);
  expect(second.lines.join("\n")).not.toContain("requests timed out");
});
