/**
 * What a node serves for the dashboard: its page with a strict policy, its numbers, and a sign of life for pages of its own cluster.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { clusterId, nodeId } from "../../../../src/foundation/base/ids.ts";
import type { MemberStatus } from "../../../../src/servers/admin/status.ts";
import { contentPolicy } from "../../../../src/servers/http/routes/dashboard-routes.ts";
import { type HttpDoorFixture, openHttpDoor } from "../http-fixture.ts";

const CLUSTER = clusterId("00000000000000cc");
/** What a browser sends for a page of another node. */
const FROM_OTHER_PAGE = { headers: { "sec-fetch-site": "same-site", origin: "http://10.0.0.6:7980" } };

let fixture: HttpDoorFixture;

beforeEach(async () => {
  fixture = await openHttpDoor();
  fixture.admin.clusterId = CLUSTER;
});

afterEach(() => fixture.server.close());

function member(address: string, more: Partial<MemberStatus> = {}): MemberStatus {
  const facts = {
    name: "",
    zone: "",
    weight: 1,
    respPort: 6380,
    httpPort: 7980,
    self: false,
    release: "0.2.0",
  };
  return { nodeId: nodeId("00000000000000ab"), state: "alive", address, ...facts, ...more };
}

test("the page and its parts come from the node, each as what it is", async () => {
  const types = [];
  for (const path of ["/", "/dashboard/dashboard.js", "/dashboard/dashboard.css", "/dashboard/icon.svg"]) {
    const response = await fixture.fetch(path);
    types.push([response.status, response.headers.get("content-type")?.split(";")[0]]);
  }
  expect(types).toEqual([
    [200, "text/html"],
    [200, "text/javascript"],
    [200, "text/css"],
    [200, "image/svg+xml"],
  ]);
  expect((await fixture.fetch("/dashboard/..%2Findex.js")).status).toBe(404);
});

test("the page may load from its own node alone, and ask the ports of members whether they are there", () => {
  const policy = contentPolicy([
    member("10.0.0.5:7946", { self: true }),
    member("10.0.0.6:7946"),
    member("10.0.0.7:7946", { httpPort: 0 }),
    member("[fd00::1]:7946", { httpPort: 7981 }),
    member("x; script-src *:7946"),
  ]);
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self'");
  expect(policy).toContain("connect-src 'self' *:7980 *:7981;");
});

test("a page of another node learns that this one is there, if it knows the cluster, and nothing else", async () => {
  const known = await fixture.fetch(`/dashboard/here?cluster=${CLUSTER}`, FROM_OTHER_PAGE);
  expect([known.status, known.headers.get("cross-origin-resource-policy")]).toEqual([204, "cross-origin"]);
  const unknown = await fixture.fetch("/dashboard/here?cluster=00000000000000dd", FROM_OTHER_PAGE);
  expect([unknown.status, unknown.headers.get("cross-origin-resource-policy")]).toEqual([404, "same-origin"]);
  for (const path of ["/", "/history", "/keys", "/keys/user:1", "/dashboard/dashboard.js"])
    expect((await fixture.fetch(path, FROM_OTHER_PAGE)).status).toBe(403);
});
