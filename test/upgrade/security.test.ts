/** The stricter checks of links and scripts leave release 0.2.0 a full member, whichever side dials. */
import { pathToFileURL } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { ROOT } from "../architecture/imports.ts";
import { testFolder } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { RespClient } from "../integration/resp-client.ts";
import { Authority } from "../support/certificates.ts";
import { newKey, SecretFile } from "../support/secret-file.ts";
import { oldRelease } from "./old-release.ts";

async function connect(port: number) {
  const client = await RespClient.open(port);
  onTestFinished(() => client.close());
  return client;
}

describe.each(["a secret", "certificates"])("with %s", (mode) => {
  it("nodes and clients of 0.2.0 and of this release dial each other", async (context) => {
    const old = oldRelease(context, "0.2.0");
    const secret = new SecretFile(newKey());
    const authority = new Authority(await testFolder(), "fleet");
    const { cert, key } = authority.sign("member");
    const isCertified = mode === "certificates";
    const flags = {
      ...secret.flags,
      ...(isCertified && { "tls-cert": cert, "tls-key": key, "tls-ca": authority.cert }),
    };
    const cluster = new TestCluster();
    // Each joins through the one before, which runs the other release.
    let seed = "";
    for (const folder of [old, ROOT, old])
      seed = (await cluster.launch({ ...flags, seed }, [], [], folder).untilReady()).cluster;
    await cluster.untilSettled();

    const { CremaClient: OldClient } = await import(pathToFileURL(`${old}/dist/src/client-index.js`).href);
    const options = {
      secretFile: secret.path,
      ...(isCertified && { tlsCert: cert, tlsKey: key, tlsCa: authority.cert }),
    };
    for (const [at, Client] of [CremaClient, OldClient].entries()) {
      const client = await Client.connect({ ...options, nodes: [cluster.nodes[at].ready.cluster] });
      onTestFinished(() => client.close());
      await client.put("key", `by client ${at}`);
      for (const node of cluster.nodes)
        expect(await (await connect(node.respPort)).ask("GET", "key")).toBe(`by client ${at}`);
    }
  });
});

it("a script is refused the same commands on a replica of 0.2.0 as on one of this release", async (context) => {
  // Without a secret, 0.2.0 cannot link on Node.js 26.
  const flags = { ...new SecretFile(newKey()).flags, shards: "1" };
  const cluster = new TestCluster();
  const { cluster: seed } = await cluster.launch(flags, [], [], oldRelease(context, "0.2.0")).untilReady();
  const current = await cluster.add({ ...flags, seed });
  await cluster.untilSettled();
  const client = await connect(current.respPort);
  await client.ask("SET", "other:1", "private");
  await client.ask("ACL", "SETUSER", "app", "on", "nopass", "~app:*", "+@all", "-xgroup|destroy");
  await client.ask("AUTH", "app", "any");
  const script = `redis.call('rpush', 'app:ids', 1)
    local sorted = redis.pcall('sort', 'app:ids', 'get', 'other:*', 'store', 'app:copy')
    local destroyed = redis.pcall('xgroup', 'destroy', 'app:stream', 'group')
    redis.call('set', 'app:seen', sorted.err .. destroyed.err)`;
  await client.ask("EVAL", script, "1", "app:ids");
  for (const node of cluster.nodes) {
    const replica = await connect(node.respPort);
    await replica.ask("READONLY");
    await expect
      .poll(() => replica.ask("GET", "app:seen"))
      .toMatch(/^(ERR The user .* can't run this command or subcommand){2}$/);
    expect(await replica.ask("EXISTS", "app:copy")).toBe(0);
  }
});

it("a user login is told what a cluster with a member of 0.2.0 lacks", async (context) => {
  const authority = new Authority(await testFolder(), "fleet");
  const { cert, key } = authority.sign("server", "IP:127.0.0.1");
  const flags = { ...new SecretFile(newKey()).flags, shards: "1" };
  const cluster = new TestCluster();
  const { cluster: seed } = await cluster.launch(flags, [], [], oldRelease(context, "0.2.0")).untilReady();
  const current = await cluster
    .launch({ ...flags, seed, "server-cert": cert, "server-key": key })
    .untilReady();
  const logIn = (node: string) =>
    CremaClient.connect({ nodes: [node], password: "sesame", serverCa: authority.cert });
  await expect(logIn(seed)).rejects.toThrow("logins need release 0.3.0 and --server-cert on all nodes");
  await expect(logIn(current.cluster)).rejects.toThrow("0.3.0 on all members, and then 'crema upgrade'");
});
