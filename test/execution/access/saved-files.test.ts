// @tier full-timing
/** ACL files as Redis 8 and Valkey 9 save them. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { parseAclFile } from "../../../src/execution/access/acl-file.ts";
import { Rights } from "../../../src/execution/access/rights.ts";
import { rightsOf } from "../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { clientAt, startRedis } from "../../streams/import/redis-process.ts";
import { lacksPrograms } from "../../support/requirements.ts";

const rights = new Rights(rightsOf(COMMAND_SPECS));
const PROGRAMS = ["redis-server-8", "valkey-server-9"];

describe.skipIf(lacksPrograms(...PROGRAMS)).each(PROGRAMS)("a file of %s", (program) => {
  test("may allow and deny each of its commands and categories", async () => {
    const aclfile = join(await testFolder(), "users.acl");
    writeFileSync(aclfile, "");
    const redis = clientAt((await startRedis(program, { aclfile })).port);
    const categories = (await redis.call("ACL", "CAT")).map((name) => `@${name}`);
    const names = [...(await redis.call("COMMAND", "LIST")), ...categories];
    for (const [at, name] of names.entries())
      await redis.call("ACL", "SETUSER", `user${at}`, "on", "+@all", `-${name}`, `(+${name} ~key)`);
    await redis.call("ACL", "SAVE");
    const { users, errors } = parseAclFile(readFileSync(aclfile), rights);
    expect(errors).toEqual([]);
    expect(users).toHaveLength(names.length + 1);
  });
});

test("a rule about another server's command changes no right, and a limit on databases or a misspelt name is refused", () => {
  const { users } = parseAclFile("user a on nopass alldbs +hotkeys +json.get -@search +get\n", rights);
  expect(users[0].commandRules).toBe("-@all +get");
  const { errors } = parseAclFile("user a db=0,1\nuser b resetdbs\nuser c -flushal\n", rights);
  expect(errors).toEqual(
    [/databases/, /databases/, /Unknown command/].map((text) => expect.stringMatching(text)),
  );
});
