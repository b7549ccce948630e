import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { resolveNodeOptions } from "../../../src/foundation/config/options.ts";
import { inheritFiles } from "../../../src/runtime/run/accepted-files.ts";
import { Access } from "../../../src/runtime/run/access.ts";

test.each([
  ["aclFile", "user default on >right ~* +@all", "user default +@raed"],
  ["passwordFile", "right", ""],
])(
  "a restarted worker starts although its %s has become invalid or missing",
  async (option, valid, invalid) => {
    const folder = mkdtempSync(join(tmpdir(), "crema-files-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const path = join(folder, "file");
    const start = async (parent: Record<string, string[]>) => {
      inheritFiles({ ...parent }, (files) => Object.assign(parent, files));
      const access = await Access.open(resolveNodeOptions({ [option]: path }), {
        log: () => {},
        secret: null,
      });
      access.close();
      return access.users.defaultUser;
    };
    const parent = {};
    writeFileSync(path, valid);
    const user = await start(parent);
    writeFileSync(path, invalid);
    await expect(start({})).rejects.toMatchObject({ code: "CREMA_USERS_INVALID" });
    expect((await start(parent)).equals(user)).toBe(true);
    rmSync(path);
    expect((await start(parent)).equals(user)).toBe(true);
  },
);
