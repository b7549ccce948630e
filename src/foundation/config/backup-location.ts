/** The syntax of backup locations and S3 endpoints. */

/** A directory or a place in an S3 bucket. `prefix` is empty or ends with a slash. */
export type BackupLocation =
  { readonly directory: string } | { readonly bucket: string; readonly prefix: string };

/** Parses `location`, and validates `endpoint` unless it is empty. Throws `TypeError` if either is malformed. */
export function parseBackupLocation(location: string, endpoint: string): BackupLocation {
  if (endpoint !== "" && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    throw new TypeError("the S3 endpoint must be a URL that begins with http:// or https://");
  if (!/^[a-z][a-z0-9+]+:/i.test(location)) return { directory: location };
  const [, bucket, path = ""] = /^s3:\/\/([\w.-]+)(?:\/([^?#]*))?$/.exec(location) ?? [];
  if (bucket === undefined)
    throw new TypeError("a backup location must be s3://bucket/prefix or a directory");
  const parts = path.split("/").filter((part) => part !== "");
  return { bucket, prefix: parts.map((part) => `${part}/`).join("") };
}
