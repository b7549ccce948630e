/** Lists the databases and libraries of a server, with as few rights as possible. */
import { Refused } from "./failures.ts";
import { type Client, unlessRefused } from "./resp/client.ts";
import type { Reply } from "./resp/reply-parser.ts";
import type { Selection } from "./selection.ts";

/** The limit on the databases that are probed, because a proxy may accept every SELECT. */
const PROBED_DATABASES_MAX = 65_536;

/** Returns the number of keys in each selected database that is not empty. */
export async function filledDatabases(
  client: Client,
  selection: Selection,
): Promise<ReadonlyMap<number, number>> {
  const info = await unlessRefused(client.call("INFO", "keyspace"));
  const counts = new Map<number, number>();
  for (const [, database, keys] of String(info).matchAll(/^db(\d+):keys=(\d+)/gm))
    if (selection.includesDatabase(Number(database))) counts.set(Number(database), Number(keys));
  if (counts.size > 0) return counts;
  // INFO is denied, or a hosted service omits this section.
  for (const database of selection.filter.databases ?? Array(PROBED_DATABASES_MAX).keys()) {
    const probe = client.fork(database);
    try {
      const keys = Number(await probe.call("DBSIZE"));
      if (keys > 0) counts.set(database, keys);
    } catch (error) {
      // SELECT fails beyond the last database.
      if (database > 0 && error instanceof Refused && error.reply.startsWith("ERR")) break;
      throw error;
    } finally {
      probe.close();
    }
  }
  return counts;
}

/** The source code of all function libraries; none if the server has no FUNCTION command. */
export async function librariesOf(client: Client): Promise<readonly string[]> {
  try {
    const libraries = (await client.call("FUNCTION", "LIST", "WITHCODE")) as Reply[][];
    return libraries.map((library) => String(library[library.lastIndexOf("library_code") + 1]));
  } catch (error) {
    if (error instanceof Refused && error.reply.startsWith("ERR unknown command")) return [];
    throw error;
  }
}
