/** Opens `s3://bucket/prefix` or a directory. Nothing is contacted yet. */
import { resolve } from "node:path";
import { parseBackupLocation } from "../../foundation/config/backup-location.ts";
import type { ObjectStore } from "../backup/object-store.ts";
import { directoryStore } from "./directory-store.ts";
import { encryptedStore } from "./encrypted-store.ts";
import { s3Store } from "./s3-store.ts";

/** `endpoint` and `keys` may be empty. Throws `TypeError` for an invalid location or endpoint. */
export function openLocation(
  location: string,
  endpoint: string,
  keys: readonly Buffer[],
): ObjectStore & { close(): void } {
  const parsed = parseBackupLocation(location, endpoint);
  if ("directory" in parsed)
    return { ...encryptedStore(directoryStore(resolve(parsed.directory)), keys), close: () => {} };
  const store = s3Store(parsed.bucket, parsed.prefix, endpoint);
  return { ...encryptedStore(store, keys), close: () => store.close() };
}
