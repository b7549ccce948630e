/** Objects in an S3 bucket. Credentials and region come from the SDK's usual sources. */
import { createHash } from "node:crypto";
import type { Readable } from "node:stream";
import { loadPackage } from "../discovery/load-package.ts";
import type { ObjectInfo, ObjectStore } from "../ports/object-store.ts";

/** A request fails when its connection carries nothing for this long. A slow transfer may take any time. */
const IDLE_TIMEOUT_MS = 15_000;
/** An upload shows no progress while it drains from the buffers of the kernel and of proxies, which hold megabytes. */
const BULK_UPLOAD = Object.freeze({ bytesMin: 256 * 1024, idleTimeoutMs: 120_000 });
/** The SDK repeats a request only until the headers of its response have arrived. */
const DOWNLOAD_ATTEMPTS = 4;
const CONNECT_TIMEOUT_MS = 5_000;
const DELETED_AT_ONCE = 16;

interface SendOptions {
  readonly abortSignal: AbortSignal;
}

/** `prefix` is empty or ends with a slash. `endpoint` is empty for AWS. Throws `TypeError` if the SDK is not installed. */
export function s3Store(
  Bucket: string,
  prefix: string,
  endpoint: string,
  idleTimeoutMs = IDLE_TIMEOUT_MS,
): ObjectStore & { close(): void } {
  const sdk = loadPackage<typeof import("@aws-sdk/client-s3")>("@aws-sdk/client-s3", "s3:// locations");
  const region = process.env.AWS_REGION || process.env.AWS_DEFAULT_REGION || "us-east-1";
  const connect = (socketTimeout: number) =>
    new sdk.S3Client({
      // Other servers rarely have a DNS name per bucket, or the checksum trailers of AWS.
      ...(endpoint === ""
        ? { followRegionRedirects: true }
        : { endpoint, region, forcePathStyle: true, requestChecksumCalculation: "WHEN_REQUIRED" }),
      requestHandler: { connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout },
    });
  const client = connect(idleTimeoutMs);
  const bulkClient = connect(BULK_UPLOAD.idleTimeoutMs);
  let isClosed = false;
  let hasConditions = true;
  const running = new Set<AbortController>();

  async function request<Result>(name: string, send: (options: SendOptions) => Promise<Result>) {
    const controller = new AbortController();
    if (isClosed) controller.abort();
    running.add(controller);
    try {
      return await send({ abortSignal: controller.signal });
    } catch (cause) {
      const { message, code, name: kind } = cause as NodeJS.ErrnoException;
      throw new Error(`s3://${Bucket}/${prefix}${name}: ${message || code || kind}`, { cause });
    } finally {
      running.delete(controller);
    }
  }

  async function upload(name: string, Body: Uint8Array, options: SendOptions, IfNoneMatch?: "*") {
    // Object Lock requires a checksum. The SDK adds its own only for AWS, and not in every configuration.
    const hasChecksum = (await client.config.requestChecksumCalculation?.()) === "WHEN_SUPPORTED";
    const ContentMD5 = hasChecksum ? undefined : createHash("md5").update(Body).digest("base64");
    await (Body.length < BULK_UPLOAD.bytesMin ? client : bulkClient).send(
      new sdk.PutObjectCommand({ Bucket, Key: prefix + name, Body, ContentMD5, IfNoneMatch }),
      options,
    );
  }

  async function download(name: string, options: SendOptions): Promise<Uint8Array> {
    for (let attempt = 1; ; attempt++) {
      const { Body } = await client.send(new sdk.GetObjectCommand({ Bucket, Key: prefix + name }), options);
      try {
        return await readBody(Body as Readable, idleTimeoutMs);
      } catch (error) {
        if (attempt === DOWNLOAD_ATTEMPTS || isClosed) throw error;
      }
    }
  }

  async function listing(folder: string) {
    const Prefix = `${prefix}${folder}/`;
    const objects = new Map<string, ObjectInfo>();
    const folders: string[] = [];
    let ContinuationToken: string | undefined;
    do {
      const command = new sdk.ListObjectsV2Command({ Bucket, Prefix, Delimiter: "/", ContinuationToken });
      const page = await request(folder, async (options) => {
        const answer = await client.send(command, options);
        // Any web server can answer with status 200, which must not pass for an empty bucket.
        if (answer.Name === undefined) throw new Error("the response is not the listing of a bucket");
        const next = answer.NextContinuationToken;
        if (next ? next === ContinuationToken : answer.IsTruncated)
          throw new Error("the listing is truncated and cannot be continued");
        return answer;
      });
      for (const { Key = "", Size = 0, ETag } of page.Contents ?? [])
        objects.set(Key.slice(Prefix.length), { bytes: Size, version: `${Size} ${ETag}` });
      for (const each of page.CommonPrefixes ?? [])
        folders.push((each.Prefix ?? "").slice(Prefix.length, -1));
      ContinuationToken = page.NextContinuationToken;
    } while (ContinuationToken);
    return { objects, folders };
  }

  return {
    put: (name, bytes) => request(name, (options) => upload(name, bytes, options)),
    create: (name, bytes) =>
      request(name, async (options) => {
        try {
          await upload(name, bytes, options, hasConditions ? "*" : undefined);
        } catch (error) {
          const status = error instanceof sdk.S3ServiceException ? error.$metadata.httpStatusCode : 0;
          // 409: another write of this name is in progress.
          if (status === 412 || status === 409) return false;
          if (status !== 501 && (error as Error).name !== "NotImplemented") throw error;
          await upload(name, bytes, options);
          hasConditions = false;
        }
        return true;
      }),
    get: (name) =>
      request(name, (options) =>
        download(name, options).catch((error: unknown) => {
          if (error instanceof sdk.NoSuchKey) return null;
          throw error;
        }),
      ),
    async list(folder) {
      const { objects, folders } = await listing(folder);
      return [...objects.keys(), ...folders];
    },
    describe: async (folder) => (await listing(folder)).objects,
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
      bulkClient.destroy();
    },
  };
}

/** Has its own timer, since the stream in which the SDK verifies a checksum may not pass on the failure of its connection. */
async function readBody(body: Readable, idleTimeoutMs: number): Promise<Uint8Array> {
  const stalled = () => body.destroy(new Error(`the download made no progress for ${idleTimeoutMs} ms`));
  const timer = setTimeout(stalled, idleTimeoutMs);
  const chunks: Uint8Array[] = [];
  try {
    for await (const chunk of body) {
      chunks.push(chunk);
      timer.refresh();
    }
    return Buffer.concat(chunks);
  } finally {
    clearTimeout(timer);
  }
}
