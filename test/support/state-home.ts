/** A setup file. Each test gets an empty state folder, so that no node finds or leaves anything in the user's own. */
import { randomUUID } from "node:crypto";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach } from "vitest";

const root = join(tmpdir(), `crema-state-${randomUUID()}`);
const renew = () => {
  process.env.XDG_STATE_HOME = join(root, randomUUID());
};

delete process.env.STATE_DIRECTORY;
renew();
beforeEach(renew);
afterAll(() => rm(root, { recursive: true, force: true, maxRetries: 3 }));
