/**
 * `crema` and a real node that has users: each of them can do what their rules say, and hears what is missing for the rest.
 */
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { crema, cremaWith, redisAt, testFolder } from "../durability/backup-process.ts";
import { TestCluster } from "../harness.ts";
import { NodeProcess } from "../node-process.ts";

const USERS = `
user default on >general ~* &* +@all
user app on >app's ~app:* +get +set
user keeper on >keeper's +crema|backup
user watcher on >watcher's +crema|status
`;

test("users of the crema program do what their rules say, and nobody else does anything", async () => {
  const folder = await testFolder();
  const path = (name: string): string => join(folder, name);
  writeFileSync(path("users.acl"), USERS, { mode: 0o600 });
  writeFileSync(path("password"), "general\n", { mode: 0o600 });
  const node = new NodeProcess("node", { shards: "2", "acl-file": path("users.acl") });
  onTestFinished(() => node.kill());
  await node.untilReady();
  /** What a command ends with, as `user`; null: as nobody. */
  const as = async (user: string | null, ...argv: readonly string[]): Promise<string> => {
    const environment = user === null ? {} : { CREMA_USER: user, CREMA_PASSWORD: `${user}'s` };
    const { code, output, errors } = await cremaWith(environment, node, ...argv);
    return `${code} ${output}${errors}`;
  };

  expect(await as(null, "health")).toBe("0 ready\n");
  expect(await as(null, "get", "app:1")).toMatch(
    /^1 crema: \S+ requires the password of user default\.\nSet /,
  );
  expect(await as("app", "set", "app:1", "Alice")).toBe("0 OK\n");
  expect(await as("app", "get", "app:1")).toBe("0 Alice\n");
  expect(await as("app", "get", "other")).toContain("permission denied for user app: the ACL rule ~other");
  expect(await as("watcher", "status")).toMatch(/^0 HEALTHY\n/);
  expect(await as("watcher", "debug", "--out", path("a.tgz"))).toMatch(/^0 1 of 1 node responded: [^\n]*\n$/);
  expect(await as("watcher", "rebalance", "pause")).toContain("the ACL rule +crema|manage");
  expect(await as("watcher", "backup", "--out", path("b.crema"))).toContain("the ACL rule +crema|backup");
  expect(await as("keeper", "backup", "--out", path("b.crema"))).toMatch(/^0 2 shards, 1 key /);
  expect(statSync(path("b.crema")).mode & 0o777).toBe(0o600);

  const general = { CREMA_PASSWORD_FILE: path("password") };
  const restored = await cremaWith(general, node, "restore", "--merge", path("b.crema"));
  expect(restored).toMatchObject({ code: 0, errors: "" });
  const wrong = await cremaWith({ ...general, CREMA_USER: "app" }, node, "status");
  expect(wrong.errors).toContain(`rejected user app with the password in ${path("password")}`);
  expect(node.lines.join("\n")).toContain(
    "authentication failed: wrong password for user app in HTTP request from 127.0.0.1:",
  );
});

test.each(["skip", "overwrite"])(
  "a restore with --existing %s leaves a deleted user deleted",
  async (existing) => {
    const [node, other] = [new TestCluster().launch(), new TestCluster().launch()];
    await Promise.all([node.untilReady(), other.untilReady()]);
    const file = join(await testFolder(), "users.crema");
    for (const name of ["left", "stays"]) await crema(node, "user", "set", name, "on", ">pw");
    await crema(node, "backup", "--out", file);
    expect(await crema(node, "user", "delete", "left")).toMatchObject({ code: 0 });
    for (const target of [node, other]) {
      const { code, output } = await crema(target, "restore", file, "--merge", "--existing", existing);
      expect([code, output.includes("has deleted: left")]).toEqual([0, target === node]);
    }
    expect(await redisAt(node).acl("USERS")).toEqual(["default", "stays"]);
    expect(await redisAt(other).acl("USERS")).toEqual(["default", "left", "stays"]);
  },
);
