/** Credentials and settings of buckets and `aws:` seeds, through the real SDK against a mock on loopback. */
// @tier full-timing
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import * as sdk from "@aws-sdk/client-s3";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { awsProvider } from "../../../src/network/discovery/aws-provider.ts";
import { openS3Clients } from "../../../src/streams/buckets/s3-clients.ts";
import { s3Store } from "../../../src/streams/buckets/s3-store.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { Authority } from "../../support/certificates.ts";

const { signal } = new AbortController();
let folder: string;

const write = (name: "config" | "credentials", text: string) => writeFileSync(join(folder, name), text);
const issue = (key: string) =>
  write("credentials", `[default]\naws_access_key_id=${key}\naws_secret_access_key=dummy`);
function setVariables(variables: Record<string, string>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`AWS_${name}`, value);
}

beforeEach(async () => {
  folder = await testFolder();
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  setVariables({
    EC2_METADATA_DISABLED: "true",
    CONFIG_FILE: join(folder, "config"),
    SHARED_CREDENTIALS_FILE: join(folder, "credentials"),
  });
  return () => void vi.unstubAllEnvs();
});

/** S3 and EC2 with nothing in them. `accepted` is part of the signature's scope, such as a key or a region. */
async function startMock(tls?: object) {
  const mock = { url: "", accepted: "", requests: 0, status: 403 };
  const server = (tls === undefined ? createServer() : createTlsServer(tls)).listen(0, "127.0.0.1");
  server.on("request", ({ method, headers }, response) => {
    mock.requests++;
    if (!headers.authorization.includes(mock.accepted))
      response.writeHead(mock.status).end("<Error><Code>Refused</Code><Message>refused</Message></Error>");
    else if (method === "POST") response.end("<DescribeInstancesResponse></DescribeInstancesResponse>");
    else response.end("<ListBucketResult><Name>bucket</Name></ListBucketResult>");
  });
  await once(server, "listening");
  onTestFinished(() => void server.close());
  mock.url = `${tls === undefined ? "http" : "https"}://127.0.0.1:${server.address().port}`;
  return mock;
}

function bucket(endpoint = "") {
  const store = s3Store("bucket", "", endpoint);
  onTestFinished(() => store.close());
  return () => store.list("heads");
}

function seeds() {
  const provider = awsProvider("aws", { tags: [], region: null, port: null });
  onTestFinished(() => provider.close());
  return () => provider.list({ port: 1, signal });
}

describe.for([
  ["a bucket", bucket],
  ["a seed provider", seeds],
] as const)("%s", ([, open]) => {
  it("finds a credentials file that appears late, and each rotated key without a failed call", async () => {
    const mock = await startMock();
    setVariables({ ENDPOINT_URL: mock.url, DEFAULT_REGION: "eu-west-1" });
    const list = open();
    await expect(list()).rejects.toThrow("credentials");
    for (const status of [400, 401, 403]) {
      issue(`KEY${status}`);
      Object.assign(mock, { status, accepted: `KEY${status}/` });
      expect(await Promise.all([list(), list()])).toEqual([[], []]);
    }
    Object.assign(mock, { accepted: "NEVER", requests: 0 });
    await expect(list()).rejects.toThrow();
    expect(mock.requests).toBeLessThanOrEqual(4);
  });

  it("takes endpoint, region and CA bundle from its profile, and then ignores FIPS and dual stack", async () => {
    const authority = new Authority(folder, "authority");
    const { cert, key } = authority.sign("server", "IP:127.0.0.1");
    const mock = await startMock({ cert: readFileSync(cert), key: readFileSync(key) });
    mock.accepted = "/eu-north-1/";
    setVariables({ PROFILE: "shop", MAX_ATTEMPTS: "1", USE_FIPS_ENDPOINT: "true" });
    write("credentials", "[shop]\naws_access_key_id=KEY\naws_secret_access_key=dummy");
    const endpoints = ["s3", "ec2"]
      .map((service) => `${service} =\r\n  endpoint_url = ${mock.url}\r\n`)
      .join("");
    const config = `[services local]\r\n${endpoints}[profile shop]\r\nservices = local\r\nregion = eu-north-1 # Stockholm\r\nuse_dualstack_endpoint = true\r\n`;
    write("config", config);
    await expect(open()()).rejects.toThrow("certificate");
    write("config", `${config}ca_bundle = ${authority.cert}`);
    expect(await open()()).toEqual([]);
    setVariables({ CA_BUNDLE: join(folder, "missing") });
    await expect(open()()).rejects.toThrow("cannot read the CA bundle");
  });
});

/** Replaces the network, and records the last request. */
async function requestOf(endpoint: string): Promise<string> {
  let sent = "";
  const handle = async ({ hostname, path, headers }) => {
    sent = `${hostname}${path} ${headers.authorization.split("/")[2]}`;
    return { response: { statusCode: 200, headers: {}, body: new Uint8Array() } };
  };
  class S3Client extends sdk.S3Client {
    constructor(config: object) {
      super({ ...config, requestHandler: { handle } });
    }
  }
  const { client } = await openS3Clients({ ...sdk, S3Client }, endpoint, 1_000);
  await client.send(new sdk.DeleteObjectCommand({ Bucket: "bucket", Key: "key" }));
  return sent;
}

it.for([
  ["", {}, "", "bucket.s3.us-east-1.amazonaws.com/key us-east-1"],
  [
    "",
    { DEFAULT_REGION: "eu-west-1" },
    "region=eu-west-2",
    "bucket.s3.eu-west-1.amazonaws.com/key eu-west-1",
  ],
  [
    "",
    { REGION: "us-west-2", DEFAULT_REGION: "eu-west-1", USE_FIPS_ENDPOINT: "true" },
    "",
    "bucket.s3-fips.us-west-2.amazonaws.com/key us-west-2",
  ],
  [
    "",
    {},
    "s3 =\n  addressing_style = path\nregion=eu-west-2",
    "s3.eu-west-2.amazonaws.com/bucket/key eu-west-2",
  ],
  ["", {}, "s3 =\n  use_accelerate_endpoint = true", "bucket.s3-accelerate.amazonaws.com/key us-east-1"],
  [
    "",
    {},
    "s3 =\n  use_dualstack_endpoint = true",
    "bucket.s3.dualstack.us-east-1.amazonaws.com/key us-east-1",
  ],
  ["", {}, "endpoint_url=http://a.test", "a.test/bucket/key us-east-1"],
  ["", { ENDPOINT_URL: "http://b.test" }, "endpoint_url=http://a.test", "b.test/bucket/key us-east-1"],
  [
    "",
    { ENDPOINT_URL: "http://b.test", ENDPOINT_URL_S3: "http://c.test" },
    "",
    "c.test/bucket/key us-east-1",
  ],
  [
    "",
    { ENDPOINT_URL: "http://b.test", IGNORE_CONFIGURED_ENDPOINT_URLS: "true" },
    "",
    "bucket.s3.us-east-1.amazonaws.com/key us-east-1",
  ],
  ["http://d.test", { ENDPOINT_URL_S3: "http://c.test" }, "region=garage", "d.test/bucket/key garage"],
  ["http://d.test", {}, "s3 =\n  addressing_style = virtual", "bucket.d.test/key us-east-1"],
] as const)(
  "endpoint %j, variables %j and profile %j address %s",
  async ([endpoint, variables, profile, expected]) => {
    issue("KEY");
    write("config", `[default]\n${profile}`);
    setVariables(variables);
    expect(await requestOf(endpoint)).toBe(expected);
  },
);
