/** A setup file. Cleanup hooks of a test run in reverse order, so one of them could remove a folder before the node that writes to it has stopped. */
import { rm } from "node:fs/promises";
import { afterAll } from "vitest";
import { temporaryFolders } from "./temporary-folders.ts";

afterAll(async () => {
  for (const folder of temporaryFolders.splice(0)) await rm(folder, { recursive: true });
});
