/** Opens `s3://bucket/prefix` or a directory. Nothing is contacted yet. */
import { resolve } from "node:path";
import type { ObjectStore } from "../ports/object-store.ts";
import { directoryStore } from "./directory-store.ts";
import { encryptedStore } from "./encrypted-store.ts";
import { s3Store } from "./s3-store.ts";

/** `endpoint` is empty for AWS, and `keys` without encryption. Throws `TypeError` for an invalid location or endpoint. */
export function openLocation(
  location: string,
  endpoint: string,
  keys: readonly Buffer[],
): ObjectStore & { close(): void } {
  if (endpoint !== "" && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    throw new TypeError("the S3 endpoint must be a URL that begins with http:// or https://");
  if (!/^[a-z][a-z0-9+]+:/i.test(location))
    return { ...encryptedStore(directoryStore(resolve(location)), keys), close: () => {} };
  const [, bucket, path = ""] = /^s3:\/\/([\w.-]+)(?:\/([^?#]*))?$/.exec(location) ?? [];
  if (bucket === undefined)
    throw new TypeError("a backup location must be s3://bucket/prefix or a directory");
  const prefix = path
    .split("/")
    .flatMap((part) => (part === "" ? [] : [`${part}/`]))
    .join("");
  const store = s3Store(bucket, prefix, endpoint);
  return { ...encryptedStore(store, keys), close: () => store.close() };
}
