/** Every combination of secret, password, ACL file and `insecure`: who gets in, at both ports. No combination opens a port by omission. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { CloseStack } from "../../../src/foundation/base/close-stack.ts";
import { resolveNodeOptions } from "../../../src/foundation/config/options.ts";
import { CremaNode } from "../../../src/index.ts";
import { KeyRing } from "../../../src/network/net/secret/key-ring.ts";
import { Access } from "../../../src/runtime/run/access.ts";
import { openWorld } from "../../../src/runtime/run/world.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { RespClient } from "../../support/resp-client.ts";
import { newKey } from "../../support/secret-file.ts";

const KEY = newKey();
const passwordOf = (key: string) => KeyRing.parse(key).keys[0]?.password ?? "";
const APP = "user app on >app ~* +@all\n";

const SECRETS = { none: undefined, key: KEY, "key and plain": `${KEY}\nplain` };
const SOURCES = {
  nothing: {},
  "an empty password": { password: "" },
  "a password": { password: "own" },
  "a password file": { passwordFile: "# former\nown\n" },
  "an empty password file": { passwordFile: "\n" },
  "an empty ACL file": { aclFile: "" },
  "an ACL file without default": { aclFile: APP },
  "an ACL file with a misspelt default": { aclFile: "user Default off\n" },
  "an ACL file with default off": { aclFile: `user default off\n${APP}` },
  "an ACL file with default on and no password": { aclFile: "user default on ~* +@all\n" },
  "an ACL file with a default password": { aclFile: "user default on >own ~* +@all\n" },
  "an ACL file with default nopass": { aclFile: "user default on nopass ~* +@all\n" },
  "a password and a password file": { password: "own", passwordFile: "own\n" },
  "a password and an ACL file": { password: "own", aclFile: APP },
  "a password file and an ACL file": { passwordFile: "own\n", aclFile: APP },
};

/** What lets the default user in: without a secret, with a key, with a key and `plain`. */
const EXPECTED: Record<keyof typeof SOURCES, readonly [string, string, string]> = {
  nothing: ["anything", "secret", "anything"],
  "an empty password": ["anything", "secret", "anything"],
  "a password": ["own", "own", "own"],
  "a password file": ["own", "own", "own"],
  "an empty password file": ["no start", "no start", "no start"],
  "an empty ACL file": ["nothing", "secret", "secret"],
  "an ACL file without default": ["nothing", "secret", "secret"],
  "an ACL file with a misspelt default": ["nothing", "secret", "secret"],
  "an ACL file with default off": ["nothing", "nothing", "nothing"],
  "an ACL file with default on and no password": ["nothing", "nothing", "nothing"],
  "an ACL file with a default password": ["own", "own", "own"],
  "an ACL file with default nopass": ["anything", "anything", "anything"],
  "a password and a password file": ["no start", "no start", "no start"],
  "a password and an ACL file": ["no start", "no start", "no start"],
  "a password file and an ACL file": ["no start", "no start", "no start"],
};

async function withFiles(source: Record<string, string>) {
  const folder = await testFolder();
  const entries = Object.entries(source).map(([name, text]) => {
    if (!name.endsWith("File")) return [name, text];
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return [name, join(folder, name)];
  });
  return Object.fromEntries(entries);
}

async function open(options: object) {
  const node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, shards: 1, ...options });
  onTestFinished(() => node.terminate());
  const client = await RespClient.open(node.respAddress?.port ?? 0);
  onTestFinished(() => client.close());
  return { node, client };
}

/** All at once: each wrong password is answered late. */
async function whatOpens({ node }: Awaited<ReturnType<typeof open>>): Promise<string> {
  const opensRedis = async (password: string | null) => {
    const client = await RespClient.open(node.respAddress?.port ?? 0);
    onTestFinished(() => client.close());
    if (password !== null) await client.send("AUTH", "default", password);
    return (await client.send("ECHO", "in")) === "in";
  };
  const opensHttp = async (password: string | null) => {
    const headers = password === null ? {} : { authorization: `Bearer ${password}` };
    const response = await fetch(`http://127.0.0.1:${node.httpAddress?.port}/status`, { headers });
    await response.arrayBuffer();
    return response.ok;
  };
  const tries = Object.entries({ anything: null, own: "own", secret: passwordOf(KEY) }).map(
    async ([name, password]) => {
      const [redis, http] = await Promise.all([opensRedis(password), opensHttp(password)]);
      expect(redis, `both ports agree on ${name}`).toBe(http);
      return http ? [name] : [];
    },
  );
  const opening = (await Promise.all(tries)).flat();
  return opening.includes("anything") ? "anything" : opening.join(" and ") || "nothing";
}

const ROWS = Object.entries(SOURCES).flatMap(([source, files]) =>
  Object.entries(SECRETS).flatMap(([secretName, secret], column) =>
    [false, true].map((insecure) => ({
      source,
      files,
      secretName,
      secret,
      insecure,
      expected: EXPECTED[source][column],
    })),
  ),
);

it.each(ROWS)(
  "$source, secret $secretName, insecure $insecure: $expected",
  async ({ files, secret, insecure, expected }) => {
    const passwords = await withFiles(files);
    const opening = open({ ...passwords, secret, insecure });
    if (expected === "no start")
      await expect(opening).rejects.toThrow(/mutually exclusive|no password|--insecure/);
    else if (!insecure && secret !== KEY && Object.values(passwords).some(Boolean))
      await expect(opening).rejects.toMatchObject({ code: "CREMA_INSECURE_HOST" });
    else expect(await whatOpens(await opening)).toBe(expected);
  },
);

/** Everything of a node but its sockets. */
async function worldOf(given: object) {
  const options = resolveNodeOptions(given);
  const resources = new CloseStack();
  onTestFinished(() => resources.close());
  const world = await openWorld(options, given, {}, resources);
  return { options, world, change: (text: string) => world.secret?.security.secret.change(text) };
}

describe("on an address that other machines reach", () => {
  const reachable = { host: "0.0.0.0", advertise: "192.0.2.1" };

  it.each(ROWS.filter(({ expected }) => expected !== "no start"))(
    "$source, secret $secretName, insecure $insecure: only a key or insecure starts",
    async ({ files, secret, insecure }) => {
      const opening = worldOf({ ...reachable, ...(await withFiles(files)), secret, insecure });
      if (insecure || secret === KEY) await opening;
      else await expect(opening).rejects.toMatchObject({ code: "CREMA_INSECURE_HOST" });
    },
  );

  it("a running node takes `plain` into its secret only with insecure", async () => {
    const { world, change } = await worldOf({ ...reachable, secret: KEY });
    expect(() => change(`${KEY}\nplain`)).toThrow("--insecure");
    expect(world.secret?.security.secret.ring.opensPlain).toBe(false);
    (await worldOf({ ...reachable, secret: KEY, insecure: true })).change(`${KEY}\nplain`);
  });
});

describe("a default user that the ACL file does not name", () => {
  it("follows the secret, also after ACL SAVE and ACL LOAD", async () => {
    const { options, world, change } = await worldOf({ ...(await withFiles({ aclFile: APP })), secret: KEY });
    const access = await Access.open(options, world);
    onTestFinished(() => access.close());
    await access.store?.save();
    expect(readFileSync(options.aclFile ?? "", "utf8")).not.toContain("default");
    await access.store?.load();
    const next = newKey();
    change(next);
    const opens = (key: string) => access.users.authenticate("default", passwordOf(key)) !== null;
    expect([opens(KEY), opens(next)]).toEqual([false, true]);
  });

  it("stays closed when ACL LOAD finds its line removed", async () => {
    const files = await withFiles({ aclFile: `user default off\n${APP}` });
    const opened = await open({ ...files, insecure: true });
    writeFileSync(files.aclFile, APP);
    await opened.client.ask("AUTH", "app", "app");
    expect(await opened.client.ask("ACL", "LOAD")).toBe("OK");
    expect(await whatOpens(opened)).toBe("nothing");
  });
});

it("CONFIG GET requirepass is empty only while no password is needed", async () => {
  const { client } = await open({});
  expect(await client.ask("CONFIG", "GET", "requirepass")).toEqual(["requirepass", ""]);
  await client.ask("ACL", "SETUSER", "default", ">own");
  expect(await client.ask("CONFIG", "GET", "requirepass")).toEqual(["requirepass", "(redacted)"]);
  expect(await client.send("CONFIG", "SET", "requirepass", "")).not.toBe("OK");
});
