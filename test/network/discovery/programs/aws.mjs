/** `aws:` seeds through the real SDK, against moto or a mock of DescribeInstances. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { folder, formsOneCluster, listed, start, until, usesRealServers } from "./isolated.mjs";

Object.assign(process.env, {
  AWS_ENDPOINT_URL: "http://127.0.0.1:5000",
  AWS_ACCESS_KEY_ID: "dummy",
  AWS_SECRET_ACCESS_KEY: "dummy",
  AWS_EC2_METADATA_DISABLED: "true",
  AWS_CONFIG_FILE: join(folder, "none"),
  AWS_SHARED_CREDENTIALS_FILE: join(folder, "none"),
  AWS_MAX_ATTEMPTS: "1",
});

const INSTANCES = [
  { host: "10.9.0.11", state: "running", tags: { crema: "prod", zone: "a" } },
  { host: "10.9.0.12", state: "stopped", tags: { crema: "prod", zone: "a" } },
  { host: "10.9.0.13", state: "running", tags: { crema: "prod", zone: "b" } },
  { host: "10.9.0.14", state: "running", tags: { crema: "test", zone: "a" } },
  { host: "10.9.0.15", state: "running", tags: { crema: "prod", zone: "b" } },
];

async function startMoto() {
  start("moto_server", ["--host", "127.0.0.1", "--port", "5000"]);
  const { EC2 } = await import("@aws-sdk/client-ec2");
  const ec2 = new EC2({ region: "eu-west-1" });
  await until("moto runs", () => ec2.describeVpcs({}));
  const { Vpc } = await ec2.createVpc({ CidrBlock: "10.9.0.0/16" });
  const { Subnet } = await ec2.createSubnet({ VpcId: Vpc.VpcId, CidrBlock: "10.9.0.0/24" });
  const { Images } = await ec2.describeImages({});
  for (const { host, state, tags } of INSTANCES) {
    const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
    const { Instances } = await ec2.runInstances({
      ImageId: Images[0].ImageId,
      MinCount: 1,
      MaxCount: 1,
      SubnetId: Subnet.SubnetId,
      PrivateIpAddress: host,
      TagSpecifications: [{ ResourceType: "instance", Tags }],
    });
    if (state === "stopped") await ec2.stopInstances({ InstanceIds: [Instances[0].InstanceId] });
  }
  ec2.destroy();
}

/** One instance per page, and empty pages for those that the filters exclude, as EC2 may send them. */
async function startMock() {
  const server = createServer(async (request, response) => {
    const query = new URLSearchParams(await text(request));
    const at = Number(query.get("NextToken") ?? 0);
    const { host, state, tags } = INSTANCES[at];
    const matches = [...query]
      .filter(([key]) => /^Filter\.\d+\.Name$/.test(key))
      .every(
        ([key, name]) =>
          query.get(key.replace("Name", "Value.1")) ===
          (name === "instance-state-name" ? state : tags[name.replace("tag:", "")]),
      );
    const item = `<item><instancesSet><item><privateIpAddress>${host}</privateIpAddress></item></instancesSet></item>`;
    const next = at + 1 < INSTANCES.length ? `<nextToken>${at + 1}</nextToken>` : "";
    response.end(
      `<DescribeInstancesResponse><reservationSet>${matches ? item : ""}</reservationSet>${next}</DescribeInstancesResponse>`,
    );
  });
  await once(server.listen(5000, "127.0.0.1").unref(), "listening");
}

await assert.rejects(listed("aws:tag=crema=prod"), /Region is missing/);
await assert.rejects(listed("aws:tag=crema=prod;region=eu-west-1"), /ECONNREFUSED/);
await (usesRealServers ? startMoto() : startMock());
assert.deepEqual(await listed("aws:tag=crema=prod;tag=zone=a;region=eu-west-1;port=7000"), [
  "10.9.0.11:7000",
]);
process.env.AWS_REGION = "eu-west-1";
assert.deepEqual(await listed("aws:tag=crema=none"), []);
assert.deepEqual(await listed("aws:tag=crema=prod"), ["10.9.0.11:7946", "10.9.0.13:7946", "10.9.0.15:7946"]);
await formsOneCluster("aws:tag=crema=prod", ["10.9.0.11", "10.9.0.13", "10.9.0.15"]);
process.exit(0);
