/** Objects in an S3 bucket. Credentials and region come from the SDK's usual sources. */
import { loadPackage } from "../discovery/load-package.ts";
import type { ObjectStore } from "../ports/object-store.ts";

const REQUEST_TIMEOUT_MS = 60_000;
const CONNECT_TIMEOUT_MS = 5_000;
const DELETED_AT_ONCE = 16;

/** `prefix` is empty or ends with a slash. `endpoint` is empty for AWS. Throws `TypeError` if the SDK is not installed. */
export function s3Store(Bucket: string, prefix: string, endpoint: string): ObjectStore & { close(): void } {
  const sdk = loadPackage<typeof import("@aws-sdk/client-s3")>("@aws-sdk/client-s3", "s3:// locations");
  const region = process.env.AWS_REGION || process.env.AWS_DEFAULT_REGION || "us-east-1";
  const client = new sdk.S3Client({
    // Other servers rarely have a DNS name per bucket, or the checksum trailers of AWS. The objects have checksums of their own.
    ...(endpoint === ""
      ? { followRegionRedirects: true }
      : { endpoint, region, forcePathStyle: true, requestChecksumCalculation: "WHEN_REQUIRED" }),
    requestHandler: { connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout: REQUEST_TIMEOUT_MS },
  });
  let isClosed = false;
  const running = new Set<AbortController>();

  async function request<Result>(
    name: string,
    send: (options: { abortSignal: AbortSignal }) => Promise<Result>,
  ) {
    const controller = new AbortController();
    if (isClosed) controller.abort();
    const timer = setTimeout(() => controller.abort(), REQUEST_TIMEOUT_MS);
    running.add(controller);
    try {
      return await send({ abortSignal: controller.signal });
    } catch (cause) {
      const { message, code, name: kind } = cause as NodeJS.ErrnoException;
      throw new Error(`s3://${Bucket}/${prefix}${name}: ${message || code || kind}`, { cause });
    } finally {
      clearTimeout(timer);
      running.delete(controller);
    }
  }

  return {
    async put(name, Body) {
      await request(name, (options) =>
        client.send(new sdk.PutObjectCommand({ Bucket, Key: prefix + name, Body }), options),
      );
    },
    get: (name) =>
      request(name, async (options) => {
        try {
          const { Body } = await client.send(
            new sdk.GetObjectCommand({ Bucket, Key: prefix + name }),
            options,
          );
          return (await Body?.transformToByteArray()) ?? new Uint8Array(0);
        } catch (error) {
          if (error instanceof sdk.NoSuchKey) return null;
          throw error;
        }
      }),
    async list(folder) {
      const Prefix = `${prefix}${folder}/`;
      const names: string[] = [];
      let ContinuationToken: string | undefined;
      do {
        const command = new sdk.ListObjectsV2Command({ Bucket, Prefix, Delimiter: "/", ContinuationToken });
        const page = await request(folder, async (options) => {
          const answer = await client.send(command, options);
          // Any web server can answer with status 200, which must not pass for an empty bucket.
          if (answer.Name === undefined) throw new Error("the response is not the listing of a bucket");
          return answer;
        });
        for (const { Key = "" } of page.Contents ?? []) names.push(Key.slice(Prefix.length));
        for (const each of page.CommonPrefixes ?? [])
          names.push((each.Prefix ?? "").slice(Prefix.length, -1));
        ContinuationToken = page.NextContinuationToken;
      } while (ContinuationToken);
      return names;
    },
    async delete(folder, names) {
      const remove = (name: string) =>
        request(name, (options) =>
          client.send(new sdk.DeleteObjectCommand({ Bucket, Key: prefix + name }), options),
        );
      for (let at = 0; at < names.length; at += DELETED_AT_ONCE)
        await Promise.all(names.slice(at, at + DELETED_AT_ONCE).map((name) => remove(`${folder}/${name}`)));
    },
    close() {
      isClosed = true;
      for (const controller of running) controller.abort();
      client.destroy();
    },
  };
}
