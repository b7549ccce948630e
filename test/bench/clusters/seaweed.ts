/** SeaweedFS on loopback, with the bucket `backups`. Needs `weed` on the PATH. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CreateBucketCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { freePorts } from "../../support/free-ports.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { waitUntil } from "../wait-until.ts";

/** Processes that are started afterwards have the credentials of this server and no others. */
export async function startSeaweed(folder: string): Promise<{ server: ServerProcess; endpoint: string }> {
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) delete process.env[name];
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: "dummy",
    AWS_SECRET_ACCESS_KEY: "dummy-secret",
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: join(folder, "none"),
    AWS_SHARED_CREDENTIALS_FILE: join(folder, "none"),
  });
  const config = join(folder, "s3.json");
  const credentials = [{ accessKey: "dummy", secretKey: "dummy-secret" }];
  await writeFile(
    config,
    JSON.stringify({ identities: [{ name: "bench", credentials, actions: ["Admin"] }] }),
  );
  const ports = await freePorts(8);
  const server = new ServerProcess("SeaweedFS", [
    "weed",
    ...["server", `-dir=${folder}`, "-s3", `-s3.config=${config}`, "-ip=127.0.0.1", "-ip.bind=127.0.0.1"],
    ...["-master.volumeSizeLimitMB=1024", "-volume.max=32", "-master.telemetry=false", "-s3.port.iceberg=0"],
    ...["s3", "master", "volume", "filer"].flatMap((part, at) => [
      `-${part}.port=${ports[at]}`,
      `-${part}.port.grpc=${ports[4 + at]}`,
    ]),
  ]);
  const endpoint = `http://127.0.0.1:${ports[0]}`;
  const client = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true });
  const until = (claim: string, request: () => Promise<unknown>) =>
    waitUntil(claim, 90_000, async () => {
      server.expectRunning();
      await request();
      return null;
    });
  await until("S3 has a bucket", () => client.send(new CreateBucketCommand({ Bucket: "backups" })));
  await until("S3 stores objects", () =>
    client.send(new PutObjectCommand({ Bucket: "backups", Key: "probe", Body: "probe" })),
  );
  client.destroy();
  return { server, endpoint };
}
