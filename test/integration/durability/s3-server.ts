/** SeaweedFS on loopback. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CreateBucketCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { onTestFinished, vi } from "vitest";
import { freePorts } from "../harness.ts";
import { waitUntil } from "../wait-until.ts";
import { testFolder } from "./backup-process.ts";

const CREDENTIALS = { accessKeyId: "dummy", secretAccessKey: "dummy-secret" };

/** Resolves with the endpoint of a server that has the bucket `backups`. Processes started afterwards have its credentials and no others. */
export async function startS3(): Promise<string> {
  const folder = await testFolder();
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  vi.stubEnv("AWS_ACCESS_KEY_ID", CREDENTIALS.accessKeyId);
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", CREDENTIALS.secretAccessKey);
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_CONFIG_FILE", join(folder, "none"));
  vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", join(folder, "none"));
  const credentials = [{ accessKey: CREDENTIALS.accessKeyId, secretKey: CREDENTIALS.secretAccessKey }];
  const config = join(folder, "s3.json");
  await writeFile(
    config,
    JSON.stringify({ identities: [{ name: "test", credentials, actions: ["Admin"] }] }),
  );
  const ports = await freePorts(8);
  const portFlags = ["s3", "master", "volume", "filer"].flatMap((part, at) => [
    `-${part}.port=${ports[at]}`,
    `-${part}.port.grpc=${ports[4 + at]}`,
  ]);
  const flags = ["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.volumeSizeLimitMB=64", "-volume.max=32"];
  const quiet = ["-master.telemetry=false", "-s3.port.iceberg=0"];
  const server = spawn(
    "weed",
    ["server", `-dir=${folder}`, "-s3", `-s3.config=${config}`, ...flags, ...quiet, ...portFlags],
    { cwd: folder, stdio: "ignore" },
  );
  const exited = once(server, "exit");
  const endpoint = `http://127.0.0.1:${ports[0]}`;
  const client = new S3Client({
    endpoint,
    region: "us-east-1",
    forcePathStyle: true,
    credentials: CREDENTIALS,
  });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    client.destroy();
    server.kill("SIGKILL");
    await exited;
  });
  await waitUntil("S3 has a bucket", 90_000, () =>
    client.send(new CreateBucketCommand({ Bucket: "backups" })),
  );
  await waitUntil("S3 stores objects", 60_000, () =>
    client.send(new PutObjectCommand({ Bucket: "backups", Key: "probe", Body: "probe" })),
  );
  return endpoint;
}
