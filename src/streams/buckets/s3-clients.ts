/** Configures the SDK's clients for a bucket as the AWS command line would. @see docs/guides/backups.md */
import type { S3Client, S3ClientConfig } from "@aws-sdk/client-s3";
import { type AwsSettings, readAwsSettings } from "../../network/discovery/aws-settings.ts";

export type S3Sdk = typeof import("@aws-sdk/client-s3");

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

/** `endpoint` is the URL of the server, or an empty string for the endpoint that the AWS tools would use. */
export async function openS3Clients(sdk: S3Sdk, endpoint: string, idleTimeoutMs: number): Promise<S3Clients> {
  const settings = await readAwsSettings("s3", endpoint);
  const config = await configOf(sdk, settings);
  const [client, bulkClient] = [idleTimeoutMs, BULK_IDLE_TIMEOUT_MS].map((socketTimeout) => {
    const requestHandler = { ...settings.handler, connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout };
    return new sdk.S3Client({ ...config, requestHandler });
  }) as [S3Client, S3Client];
  const destroy = (): void => {
    client.destroy();
    bulkClient.destroy();
  };
  return { client, bulkClient, destroy };
}

async function configOf(sdk: S3Sdk, { client, endpoint, profile }: AwsSettings): Promise<S3ClientConfig> {
  const style = profile.get("s3.addressing_style");
  const isOn = (name: string): boolean => profile.get(name)?.toLowerCase() === "true";
  const region = process.env.AWS_REGION || process.env.AWS_DEFAULT_REGION || profile.get("region");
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
