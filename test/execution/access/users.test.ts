import { describe, expect, it } from "vitest";
import { hashPassword } from "../../../src/execution/access/passwords.ts";
import type { Right } from "../../../src/execution/access/rights.ts";
import { Users } from "../../../src/execution/access/users.ts";

const COMMANDS: readonly Right[] = [
  { name: "get", categories: ["read", "string", "fast"] },
  { name: "set", categories: ["write", "string", "slow"] },
  { name: "select", categories: ["connection", "fast"] },
  { name: "config", categories: ["slow"] },
  { name: "config|get", categories: ["admin", "slow", "dangerous"] },
  { name: "config|set", categories: ["admin", "slow", "dangerous"] },
];

function withUser(rules: string) {
  const users = new Users(COMMANDS);
  expect(users.set("app", rules.split(" "))).toBeNull();
  const user = users.find("app");
  if (user === undefined) throw new Error("the user was not made");
  return { users, user };
}

describe("the default user", () => {
  it("may do everything without a password, until somebody says otherwise", () => {
    const users = new Users(COMMANDS);
    expect(users.defaultUser.isOpen).toBe(true);
    expect(users.defaultUser.isUnrestricted).toBe(true);
    expect(users.authenticate("default", "anything")).toBe(users.defaultUser);
  });

  it("takes any of several passwords, and nothing else", () => {
    const users = new Users(COMMANDS);
    users.setDefaultPasswords([hashPassword("new"), hashPassword("old")], false);
    expect(users.defaultUser.isOpen).toBe(false);
    expect(users.authenticate("default", "new")).toBe(users.defaultUser);
    expect(users.authenticate("default", "old")).toBe(users.defaultUser);
    expect(users.authenticate("default", "other")).toBeNull();
  });

  it("needs no password while it is open beside the ones it has", () => {
    const users = new Users(COMMANDS);
    users.setDefaultPasswords([hashPassword("new")], true);
    expect(users.defaultUser.isOpen).toBe(true);
    expect(users.defaultUser.passwordHashes).toEqual([hashPassword("new")]);
    expect(users.authenticate("default", "new")).toBe(users.defaultUser);
  });

  it("refuses what is no hash instead of a password that never opens", () => {
    expect(() => new Users(COMMANDS).setDefaultPasswords(["secret"], false)).toThrow(RangeError);
  });

  it("cannot be removed", () => {
    const users = new Users(COMMANDS);
    expect(users.remove("default")).toBeNull();
    expect(users.find("default")).toBe(users.defaultUser);
  });
});

describe("a user", () => {
  it("comes in with the right password while it is on", () => {
    const { users, user } = withUser("on >secret");
    expect(users.authenticate("app", "secret")).toBe(user);
    expect(users.authenticate("app", "Secret")).toBeNull();
    expect(users.authenticate("nobody", "secret")).toBeNull();
    users.set("app", ["off"]);
    expect(users.authenticate("app", "secret")).toBeNull();
  });

  it("runs the commands that its rules name, in any case", () => {
    const { user } = withUser("+@read +config|get +select|0");
    expect(user.mayRun("GET")).toBe(true);
    expect(user.mayRun("set")).toBe(false);
    expect(user.mayRun("Config", "GET")).toBe(true);
    expect(user.mayRun("config", "set")).toBe(false);
    expect(user.mayRun("select", "0")).toBe(true);
    expect(user.mayRun("select", "1")).toBe(false);
  });

  it("reads and writes the keys that its rules match", () => {
    const { user } = withUser("~app:* %R~shared:* %W~inbox:*");
    expect([user.mayRead("app:1"), user.mayWrite("app:1")]).toEqual([true, true]);
    expect([user.mayRead("shared:1"), user.mayWrite("shared:1")]).toEqual([true, false]);
    expect([user.mayRead("inbox:1"), user.mayWrite("inbox:1")]).toEqual([false, true]);
    expect([user.mayRead("other"), user.mayUse("other", "exists")]).toEqual([false, false]);
    expect([user.mayUse("inbox:1", "exists"), user.mayUse("inbox:1", "read-write")]).toEqual([true, false]);
  });

  it("has the rights of crema with all dangerous commands, or by name", () => {
    const { users, user } = withUser("+@all -@dangerous");
    expect(user.mayRun("crema", "status")).toBe(false);
    users.set("app", ["+crema|status"]);
    expect(user.mayRun("crema", "status")).toBe(true);
    expect(user.mayRun("crema", "manage")).toBe(false);
    users.set("app", ["+@admin"]);
    expect(["manage", "backup", "restore"].map((right) => user.mayRun("crema", right))).toEqual([
      true,
      true,
      true,
    ]);
  });

  it("keeps its rules when one of several new ones is wrong", () => {
    const { users, user } = withUser("on +get");
    const before = String(user);
    expect(users.set("app", ["+set", "+nosuch"])).toMatchObject({ rule: "+nosuch" });
    expect(String(user)).toBe(before);
  });
});

describe("replacing all users", () => {
  it("names those who are gone or changed, and keeps the rest", () => {
    const users = new Users(COMMANDS);
    for (const name of ["same", "changed", "gone"]) users.set(name, ["on", "+get"]);
    const [changed, gone, same] = ["changed", "gone", "same"].map((name) => users.find(name));
    const other = new Users(COMMANDS);
    other.set("same", ["on", "+get"]);
    other.set("changed", ["on", "+set"]);
    other.set("default", ["-@dangerous"]);
    expect(users.replaceAll(other.all)).toEqual([changed, gone]);
    expect(users.find("same")).toBe(same);
    expect(users.find("changed")?.mayRun("set")).toBe(true);
    expect(users.find("gone")).toBeUndefined();
    expect(users.defaultUser.isUnrestricted).toBe(false);
  });

  it("turns the default user off when no line names it", () => {
    const users = new Users(COMMANDS);
    expect(users.replaceAll([])).toEqual([]);
    expect(users.defaultUser.isUnrestricted || users.defaultUser.isOn).toBe(false);
  });
});
