import { afterEach, beforeEach, expect, test } from "vitest";
import { nodeId } from "../../../../src/foundation/base/ids.ts";
import { clusterError } from "../../redis/fake-door.ts";
import { type HttpDoorFixture, openHttpDoor } from "../http-fixture.ts";

let fixture: HttpDoorFixture;

beforeEach(async () => {
  fixture = await openHttpDoor();
});

afterEach(() => fixture.server.close());

function order(path: string, body: string | undefined, type = "application/json") {
  const init = body === undefined ? {} : { body };
  return fixture.json(path, { method: "POST", headers: { "content-type": type }, ...init });
}

test("join passes the seeds on", async () => {
  expect(await order("/admin/join", '{"seeds":["10.0.0.5:7946","[::1]:7947"]}')).toEqual({
    status: 200,
    body: { joined: true, seeds: 2 },
  });
  expect(fixture.admin.joined).toEqual([
    [
      { host: "10.0.0.5", port: 7946 },
      { host: "::1", port: 7947 },
    ],
  ]);
});

test.each([
  [""],
  ["{}"],
  ['{"seeds":[]}'],
  ['{"seeds":"10.0.0.5:7946"}'],
  ['{"seeds":["nonsense:port"]}'],
  ['{"seeds":[7]}'],
  ["[]"],
  ["null"],
  ["{"],
])("join refuses %j with 400", async (body) => {
  expect(await order("/admin/join", body)).toMatchObject({ status: 400, body: { code: "BAD_REQUEST" } });
  expect(fixture.admin.joined).toEqual([]);
});

test("leave without a node means this one", async () => {
  for (const body of [undefined, "{}", '{"nodeId":null}']) {
    expect(await order("/admin/leave", body)).toEqual({
      status: 200,
      body: { left: true, nodeId: fixture.admin.nodeId },
    });
  }
  expect(fixture.admin.left).toEqual([null, null, null]);
});

test("leave names another node", async () => {
  await order("/admin/leave", '{"nodeId":"00000000000000ff"}');
  expect(fixture.admin.left).toEqual(["00000000000000ff"]);
  expect(await order("/admin/leave", '{"nodeId":"me"}')).toMatchObject({ status: 400 });
});

test("a loss is accepted by force, and by nothing else", async () => {
  for (const force of ["", ',"force":false', ',"force":true']) {
    await order("/admin/join", `{"seeds":["a:1"]${force}}`);
    await order("/admin/leave", `{"nodeId":null${force}}`);
  }
  expect(fixture.admin.forced).toEqual([false, false, false, false, true, true]);
  for (const path of ["/admin/join", "/admin/leave"])
    expect(await order(path, '{"seeds":["a:1"],"force":"yes"}')).toMatchObject({ status: 400 });
  expect(fixture.admin.forced).toHaveLength(6);
});

test("every order is passed on with the address that it came from", async () => {
  const orders = [
    ["/admin/join", '{"seeds":["a:1"]}'],
    ["/admin/leave", "{}"],
    ["/admin/recover", '{"lost":[]}'],
    ["/admin/skip", '{"shard":0,"index":5,"step":0}'],
    ["/admin/upgrade", "{}"],
    ["/admin/reshard", '{"replicationFactor":5}'],
    ["/admin/reshard", '{"shards":64}'],
    ["/admin/reshard/pause", "{}"],
    ["/admin/reshard/resume", "{}"],
    ["/rebalance/pause", "{}"],
    ["/rebalance/resume", "{}"],
  ] as const;
  for (const [path, body] of orders) expect(await order(path, body)).toMatchObject({ status: 200 });
  expect(fixture.admin.orderedBy).toHaveLength(orders.length);
  for (const by of fixture.admin.orderedBy) expect(by).toMatch(/^over HTTP from 127\.0\.0\.1:\d+$/);
});

test("a skip names shard, index and step as integers", async () => {
  for (const bad of [
    "{}",
    '{"shard":-1,"index":5,"step":0}',
    '{"shard":0,"index":"5","step":0}',
    '{"shard":0,"index":5}',
  ])
    expect(await order("/admin/skip", bad)).toMatchObject({ status: 400 });
  expect(fixture.admin.orderedBy).toEqual([]);
});

test("an order that is not JSON by name is refused, so that no web page can give one unasked", async () => {
  for (const type of ["text/plain", "application/x-www-form-urlencoded"]) {
    expect(await order("/admin/leave", "{}", type)).toMatchObject({ status: 415 });
  }
  expect(fixture.admin.left).toEqual([]);
});

test("an order that fails says why", async () => {
  fixture.admin.failure = clusterError("CREMA_SEED_MISMATCH");
  expect(await order("/admin/join", '{"seeds":["a:1"]}')).toMatchObject({
    status: 409,
    body: { code: "CREMA_SEED_MISMATCH" },
  });
});

test("an order is at most 64 KiB", async () => {
  const { status } = await order("/admin/join", JSON.stringify({ seeds: ["a".repeat(65_536)] }));
  expect(status).toBe(413);
});

test("recover tells the plan, and does it only for members that were named", async () => {
  const lost = ["00000000000000a1", "00000000000000a2"];
  fixture.admin.plan = { lost: lost.map(nodeId), obstacle: null, steps: [] };
  expect(await fixture.json("/admin/recover")).toEqual({ status: 200, body: fixture.admin.plan });
  for (const bad of ["{}", '{"lost":"00000000000000a1"}', '{"lost":["a1"]}', '{"lost":[null]}', ""])
    expect(await order("/admin/recover", bad)).toMatchObject({ status: 400, body: { code: "BAD_REQUEST" } });
  expect(fixture.admin.recovered).toEqual([]);
  expect(await order("/admin/recover", JSON.stringify({ lost }))).toMatchObject({ status: 200 });
  expect(fixture.admin.recovered).toEqual([lost]);
});

test("a check of replicas begins with an empty body, and is followed by its id alone", async () => {
  const check = (body: string) => order("/admin/check-replicas", body);
  expect(await check("{}")).toMatchObject({ status: 200, body: { id: "new", outcome: null } });
  expect(await check('{"id":"new"}')).toMatchObject({ status: 200, body: { outcome: "equal" } });
  for (const body of ['{"id":7}', '{"dryRun":true}']) expect((await check(body)).status).toBe(400);
});

test("upgrade tells the plan, and does it when it is ordered as JSON", async () => {
  const plan = await fixture.admin.upgradePlan();
  expect(await fixture.json("/admin/upgrade")).toEqual({ status: 200, body: plan });
  expect(await order("/admin/upgrade", "{}", "text/plain")).toMatchObject({ status: 415 });
  expect(fixture.admin.upgrades).toEqual([]);
  expect(await order("/admin/upgrade", "{}")).toEqual({ status: 200, body: plan });
  expect(fixture.admin.upgrades).toHaveLength(1);
  fixture.admin.failure = clusterError("CREMA_UPGRADE_REFUSED");
  expect(await order("/admin/upgrade", "{}")).toMatchObject({
    status: 409,
    body: { code: "CREMA_UPGRADE_REFUSED" },
  });
});

test.each([
  "",
  '{"shards":0}',
  '{"shards":8192}',
  '{"shards":"many"}',
  '{"shards":64,"replicationFactor":null}',
  '{"replicationFactor":0}',
  '{"replicationFactor":8}',
  '{"replicationFactor":2.5}',
  '{"replicationFactor":"3"}',
  '{"replicationFactor":3,"dryrun":true}',
  '{"replicationFactor":3,"dryRun":"yes"}',
  '{"replicationFactor":3,"wait":0}',
])("reshard refuses %j with 400", async (body) => {
  expect(await order("/admin/reshard", body)).toMatchObject({ status: 400, body: { code: "BAD_REQUEST" } });
});

test("a recovery that is refused answers 409", async () => {
  fixture.admin.failure = clusterError("CREMA_RECOVERY_REFUSED");
  expect(await order("/admin/recover", '{"lost":[]}')).toMatchObject({
    status: 409,
    body: { code: "CREMA_RECOVERY_REFUSED" },
  });
});
