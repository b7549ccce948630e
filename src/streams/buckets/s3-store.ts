/** Objects in an S3 bucket. */
import { createHash } from "node:crypto";
import type { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { AwsConnection, statusOf } from "../../network/discovery/aws-connection.ts";
import { loadPackage } from "../../network/discovery/load-package.ts";
import { ObjectArchived } from "../backup/archive/object-archived.ts";
import type { ObjectInfo, ObjectStore } from "../backup/object-store.ts";
import { openS3Clients, type S3Clients, type S3Sdk } from "./s3-clients.ts";

/** A request fails when its connection carries nothing for this long. A slow transfer may take any time. */
const IDLE_TIMEOUT_MS = 15_000;
const BULK_BYTES_MIN = 256 * 1024;
/** The SDK repeats a request only until the headers of its response have arrived. */
const DOWNLOAD_ATTEMPTS = 4;
const DELETED_AT_ONCE = 16;
/** Cloudflare R2 and Google Cloud Storage allow one write a second to a name. The SDK's own retries may all fall within that second. */
const REWRITE_AFTER_MS = 1_100;
const ARCHIVE_CLASS = /^(GLACIER|DEEP_ARCHIVE)$/;

interface SendOptions {
  readonly abortSignal: AbortSignal;
}

/** `prefix` is empty or ends with a slash. `endpoint` may be empty. Throws `TypeError` if the SDK is not installed. */
export function s3Store(
  Bucket: string,
  prefix: string,
  endpoint: string,
  idleTimeoutMs = IDLE_TIMEOUT_MS,
): ObjectStore & { close(): void } {
  const sdk = loadPackage<S3Sdk>("@aws-sdk/client-s3", "s3:// locations");
  const closing = new AbortController();
  const connection = new AwsConnection(() => openS3Clients(sdk, endpoint, idleTimeoutMs));
  let hasConditionalWrites = true;
  const running = new Set<AbortController>();

  async function request<Result>(
    name: string,
    send: (clients: S3Clients, options: SendOptions) => Promise<Result>,
  ): Promise<Result> {
    const controller = new AbortController();
    running.add(controller);
    try {
      return await connection.run((clients) => send(clients, { abortSignal: controller.signal }));
    } catch (cause) {
      const { message, code, name: kind } = cause as NodeJS.ErrnoException;
      throw new Error(`s3://${Bucket}/${prefix}${name}: ${message || code || kind}`, { cause });
    } finally {
      running.delete(controller);
    }
  }

  async function upload(
    { client, bulkClient }: S3Clients,
    object: { readonly Key: string; readonly Body: Uint8Array; readonly IfNoneMatch?: "*" },
    options: SendOptions,
  ): Promise<void> {
    // Object Lock requires a checksum. The SDK adds its own only for AWS, and not in every configuration.
    const hasChecksum = (await client.config.requestChecksumCalculation?.()) === "WHEN_SUPPORTED";
    const ContentMD5 = hasChecksum ? undefined : createHash("md5").update(object.Body).digest("base64");
    await (object.Body.length < BULK_BYTES_MIN ? client : bulkClient).send(
      new sdk.PutObjectCommand({ Bucket, ...object, ContentMD5 }),
      options,
    );
  }

  async function overwrite(clients: S3Clients, Key: string, Body: Uint8Array, options: SendOptions) {
    try {
      await upload(clients, { Key, Body }, options);
    } catch (error) {
      if (statusOf(error) !== 429) throw error;
      await delay(REWRITE_AFTER_MS, undefined, { signal: options.abortSignal });
      await upload(clients, { Key, Body }, options);
    }
  }

  async function download(
    { client }: S3Clients,
    Key: string,
    options: SendOptions,
  ): Promise<Uint8Array | "missing" | "archived"> {
    for (let attempt = 1; ; attempt++) {
      let body: Readable | undefined;
      try {
        body = (await client.send(new sdk.GetObjectCommand({ Bucket, Key }), options)).Body as Readable;
        return await readBody(body, idleTimeoutMs);
      } catch (error) {
        if (error instanceof sdk.NoSuchKey) return "missing";
        if (error instanceof sdk.InvalidObjectState) return "archived";
        if (body === undefined || attempt === DOWNLOAD_ATTEMPTS || closing.signal.aborted) throw error;
      }
    }
  }

  async function create(clients: S3Clients, Key: string, Body: Uint8Array, options: SendOptions) {
    try {
      await upload(clients, hasConditionalWrites ? { Key, Body, IfNoneMatch: "*" } : { Key, Body }, options);
    } catch (error) {
      const status = statusOf(error);
      if (status === 412 || status === 409) {
        // The SDK repeats a request whose response was lost, and so may have met its own object.
        const stored = await download(clients, Key, options);
        // 409: another write of this name is in progress, which may fail, or be the first attempt.
        if (stored === "missing" && status === 409) throw error;
        return typeof stored !== "string" && Buffer.compare(stored, Body) === 0;
      }
      if (status !== 501 && (error as Error).name !== "NotImplemented") throw error;
      await upload(clients, { Key, Body }, options);
      hasConditionalWrites = false;
    }
    return true;
  }

  async function listing(folder: string, after?: string) {
    const Prefix = `${prefix}${folder}/`;
    const StartAfter = after && Prefix + after;
    const objects = new Map<string, ObjectInfo>();
    const folders: string[] = [];
    let ContinuationToken: string | undefined;
    do {
      const command = new sdk.ListObjectsV2Command({
        Bucket,
        Prefix,
        Delimiter: "/",
        ContinuationToken,
        StartAfter,
      });
      const page = await request(folder, async ({ client }, options) => {
        const answer = await client.send(command, options);
        // Any web server can answer with status 200, which must not pass for an empty bucket.
        if (answer.Name === undefined) throw new Error("the response is not the listing of a bucket");
        const next = answer.NextContinuationToken;
        if (next ? next === ContinuationToken : answer.IsTruncated)
          throw new Error("the listing is truncated and cannot be continued");
        return answer;
      });
      for (const { Key = "", Size = 0, ETag, StorageClass = "" } of page.Contents ?? [])
        objects.set(Key.slice(Prefix.length), {
          bytes: Size,
          version: `${Size} ${ETag}`,
          mayBeArchived: ARCHIVE_CLASS.test(StorageClass),
        });
      for (const each of page.CommonPrefixes ?? [])
        folders.push((each.Prefix ?? "").slice(Prefix.length, -1));
      ContinuationToken = page.NextContinuationToken;
    } while (ContinuationToken);
    return { objects, folders };
  }

  return {
    put: (name, bytes) =>
      request(name, (clients, options) => overwrite(clients, prefix + name, bytes, options)),
    create: (name, bytes) =>
      request(name, (clients, options) => create(clients, prefix + name, bytes, options)),
    async get(name) {
      const stored = await request(name, (clients, options) => download(clients, prefix + name, options));
      if (stored === "archived") throw new ObjectArchived(`s3://${Bucket}/${prefix}${name}`);
      return stored === "missing" ? null : stored;
    },
    async list(folder, after) {
      const { objects, folders } = await listing(folder, after);
      return [...objects.keys(), ...folders];
    },
    describe: async (folder) => (await listing(folder)).objects,
    async delete(folder, names) {
      const remove = (name: string) =>
        request(name, ({ client }, options) =>
          client.send(new sdk.DeleteObjectCommand({ Bucket, Key: prefix + name }), options).catch((error) => {
            // Unlike S3, Google Cloud Storage reports that the object is already gone.
            if (!(error instanceof sdk.NoSuchKey)) throw error;
          }),
        );
      for (let at = 0; at < names.length; at += DELETED_AT_ONCE)
        await Promise.all(names.slice(at, at + DELETED_AT_ONCE).map((name) => remove(`${folder}/${name}`)));
    },
    close() {
      for (const controller of [closing, ...running]) controller.abort();
      connection.close();
    },
  };
}

/** Reads a response body with its own idle timer, since the SDK's checksum stream may not report the failure of its connection. */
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
