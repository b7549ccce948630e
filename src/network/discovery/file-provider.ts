/** `file:PATH`. The file is read every second, which also works where change notifications do not: on network and projected volumes. */
import { readFile, stat } from "node:fs/promises";
import { resolve } from "node:path";
import type { SeedProvider } from "../../foundation/config/seed-provider.ts";
import { LIST_BYTES_MAX, readAddressList } from "./address-list.ts";

export function fileProvider(given: string): SeedProvider {
  const path = resolve(given);
  return {
    name: `file:${given}`,
    intervalMs: 1_000,
    async list({ port, signal }) {
      // Reading a pipe or a device could block a thread of the pool for ever.
      const stats = await stat(path);
      if (!stats.isFile()) throw new Error("it is not a regular file");
      if (stats.size > LIST_BYTES_MAX) throw new Error("the file is larger than 1 MiB");
      return readAddressList(await readFile(path, { signal }), port);
    },
  };
}
