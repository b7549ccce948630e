import { describe, expect, it } from "vitest";
import { formatAclFile, parseAclFile } from "../../../src/execution/access/acl-file.ts";
import { Rights } from "../../../src/execution/access/rights.ts";
import { User } from "../../../src/execution/access/user.ts";

const RIGHTS = new Rights([{ name: "get", categories: ["read"] }]);

describe("parseAclFile", () => {
  it("reads files as editors save them", () => {
    const text = "\xef\xbb\xbf# people\r\n\r\nuser ann  on   nopass ~* \r\n\tuser bob off +get\n   \n";
    const { users, errors } = parseAclFile(text, RIGHTS);
    expect(errors).toEqual([]);
    expect(users.map(String)).toEqual([
      "user ann on nopass sanitize-payload ~* resetchannels -@all",
      "user bob off sanitize-payload resetchannels -@all +get",
    ]);
  });

  it.each(["+get|a ~*", "+get|a\nuser eve on nopass", "+get|a\t", "+get|a\xef\xbb\xbf"])(
    "never has to hold the rule %j",
    (rule) => {
      const user = new User("ann", RIGHTS);
      expect(user.apply(rule)).not.toBeNull();
      expect(user.commandRules).toBe("-@all");
    },
  );

  it("reads back a user with %RW~* and a further pattern", () => {
    const { users } = parseAclFile("user ann on %RW~* ~b", RIGHTS);
    expect(parseAclFile(formatAclFile(users), RIGHTS).errors).toEqual([]);
  });

  it("reads what it has written", () => {
    const { users } = parseAclFile("user ann on >secret ~a* %R~b* &c +@all -get\nuser default on", RIGHTS);
    const again = parseAclFile(formatAclFile(users), RIGHTS);
    expect(again.errors).toEqual([]);
    expect(again.users.map(String)).toEqual(users.map(String));
  });

  it.each([
    ["USER ann", "line 1: should begin with the word user and a name"],
    ["user", "line 1: should begin with the word user and a name"],
    ["\nuser ann\nuser ann on", "line 3: duplicate user 'ann'"],
    ["user ann on +nosuch", "line 1: word 4 '+nosuch': Unknown command or category name in ACL"],
    ["user ann on (+get ~x", "line 1: word 4 '(+get': Unmatched parenthesis in acl selector"],
    ["user ann (+get ~x) (+get >secret)", "line 1: word 5: Syntax error"],
  ])("says what is wrong with %j", (text, error) => {
    expect(parseAclFile(text, RIGHTS).errors).toEqual([error]);
  });

  it("shows no password in an error, not even one that lacks its sign", () => {
    const { errors } = parseAclFile("user ann on hunter2\nuser bob <hunter2\nuser cyd #hunter2", RIGHTS);
    expect(errors).toEqual([
      "line 1: word 4: not a rule; a password begins with >",
      "line 2: word 3: The password you are trying to remove from the user does not exist",
      "line 3: word 3: The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
    ]);
  });
});
