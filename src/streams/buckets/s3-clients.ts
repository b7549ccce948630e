/** Configures the SDK's clients for a bucket as the AWS command line would. @see docs/guides/backups.md */
import type { S3Client, S3ClientConfig } from "@aws-sdk/client-s3";
import { statusOf } from "../../network/discovery/aws-connection.ts";
import { type AwsSettings, readAwsSettings } from "../../network/discovery/aws-settings.ts";
import { CLAIMS } from "../backup/archive/layout.ts";

export type S3Sdk = typeof import("@aws-sdk/client-s3");

export interface S3Location {
  readonly bucket: string;
  /** The prefix of all object names. It is empty or ends with a slash. */
  readonly prefix: string;
  /** The URL of the server, or an empty string for the endpoint that the AWS tools would use. */
  readonly endpoint: string;
}

export interface S3Clients {
  readonly client: S3Client;
  /**
   * A client with a longer idle timeout, for large uploads. Those show no progress while they drain from the buffers of the
   * kernel and of proxies.
   */
  readonly bulkClient: S3Client;
  destroy(): void;
}

const CONNECT_TIMEOUT_MS = 5_000;
const BULK_IDLE_TIMEOUT_MS = 120_000;
/** This region is used if none is configured. AWS redirects from it to the bucket's region, and most other servers accept it. */
const DEFAULT_REGION = "us-east-1";

export async function openS3Clients(
  sdk: S3Sdk,
  location: S3Location,
  idleTimeoutMs: number,
  abortSignal: AbortSignal,
): Promise<S3Clients> {
  const settings = await readAwsSettings("s3", location.endpoint);
  const config = await configOf(sdk, settings);
  const open = (changes: S3ClientConfig): S3Clients => {
    const [client, bulkClient] = [idleTimeoutMs, BULK_IDLE_TIMEOUT_MS].map((socketTimeout) => {
      const requestHandler = { ...settings.handler, connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout };
      return new sdk.S3Client({ ...config, ...changes, requestHandler });
    }) as [S3Client, S3Client];
    const destroy = (): void => {
      client.destroy();
      bulkClient.destroy();
    };
    return { client, bulkClient, destroy };
  };
  const clients = open({});
  const earlier = earlierChoices(config, location);
  if (earlier === null) return clients;
  const listing = { Bucket: location.bucket, Prefix: `${location.prefix}${CLAIMS}/`, MaxKeys: 1 };
  const probe = ({ client }: S3Clients) =>
    client.send(new sdk.ListObjectsV2Command(listing), { abortSignal });
  try {
    await probe(clients);
    return clients;
  } catch (error) {
    if (statusOf(error) < 300 || statusOf(error) >= 500) {
      clients.destroy();
      throw error;
    }
  }
  const fallback = open(earlier);
  // If both configurations are refused, the first is kept, and the caller's own request reports the error.
  const isAccepted = (await probe(fallback).catch(() => null))?.Name !== undefined;
  (isAccepted ? clients : fallback).destroy();
  return isAccepted ? fallback : clients;
}

async function configOf(sdk: S3Sdk, { client, endpoint, profile }: AwsSettings): Promise<S3ClientConfig> {
  const style = profile.get("s3.addressing_style");
  const isOn = (name: string): boolean => profile.get(name)?.toLowerCase() === "true";
  const region = regionVariable() || profile.get("region");
  if (endpoint === "")
    return {
      ...client,
      // The SDK gets the region from the EC2 instance metadata, and rejects outside EC2.
      region: region || (await new sdk.S3Client({}).config.region().catch(() => DEFAULT_REGION)),
      followRegionRedirects: true,
      forcePathStyle: style === "path" && !isOn("s3.use_accelerate_endpoint"),
      useAccelerateEndpoint: isOn("s3.use_accelerate_endpoint"),
      ...(isOn("s3.use_dualstack_endpoint") ? { useDualstackEndpoint: true } : {}),
    };
  const choosesChecksums =
    process.env.AWS_REQUEST_CHECKSUM_CALCULATION || profile.has("request_checksum_calculation");
  return {
    ...client,
    region: region || DEFAULT_REGION,
    followRegionRedirects: true,
    // Other servers rarely have a DNS name per bucket, or the checksum trailers of AWS.
    forcePathStyle: style !== "virtual",
    ...(choosesChecksums ? {} : { requestChecksumCalculation: "WHEN_REQUIRED" }),
  };
}

/**
 * Returns the settings that release 0.4.0 would have used, or null if they equal `config`. They are the fallback for a server
 * that worked with that release and refuses `config`.
 */
function earlierChoices(config: S3ClientConfig, { endpoint }: S3Location): S3ClientConfig | null {
  const earlier: S3ClientConfig =
    endpoint === ""
      ? { forcePathStyle: false, useAccelerateEndpoint: false }
      : { forcePathStyle: true, region: regionVariable() || DEFAULT_REGION };
  const names = Object.keys(earlier) as (keyof S3ClientConfig)[];
  return names.some((name) => earlier[name] !== (config[name] ?? false)) ? earlier : null;
}

function regionVariable(): string | undefined {
  return process.env.AWS_REGION || process.env.AWS_DEFAULT_REGION;
}
