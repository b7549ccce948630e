/** Reads of many keys for adapters. */

/** Concurrent reads of one call stay far below a node's limit of pending requests. */
const CONCURRENCY = 256;

/** Returns the results of `read` in the order of `keys`. */
export async function readMany<Value>(
  keys: readonly string[],
  read: (key: string) => Promise<Value>,
): Promise<Value[]> {
  const values: Value[] = [];
  for (let at = 0; at < keys.length; at += CONCURRENCY)
    values.push(...(await Promise.all(keys.slice(at, at + CONCURRENCY).map(read))));
  return values;
}
