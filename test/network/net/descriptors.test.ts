import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { connectionShares, descriptorsMax } from "../../../src/network/net/descriptors.ts";
import { OwnInterfaces } from "../../../src/network/net/own-interfaces.ts";

it.each([
  [256, { links: 48, http: 24, redis: 120 }],
  [1_024, { links: 240, http: 120, redis: 600 }],
  [20, { links: 1, http: 1, redis: 1 }],
  [Number.POSITIVE_INFINITY, { links: Infinity, http: Infinity, redis: Infinity }],
])("of %d descriptors some are left for the store, and each door has its share", (descriptors, shares) => {
  expect(connectionShares(descriptors)).toEqual(shares);
});

it.skipIf(process.platform === "win32")("the limit is that of the process", () => {
  const limit = execFileSync("sh", ["-c", "ulimit -n"], { encoding: "utf8" }).trim();
  expect(descriptorsMax()).toBe(limit === "unlimited" ? Number.POSITIVE_INFINITY : Number(limit));
});

it("interfaces that cannot be listed for now are as they were", () => {
  let fails = true;
  const own = new OwnInterfaces(() => {
    if (fails) throw new Error("uv_interface_addresses returned Unknown system error 24");
    return { lo: [] };
  });
  expect(() => own.now()).toThrow("24");
  fails = false;
  expect(own.now()).toEqual({ lo: [] });
  fails = true;
  expect(own.now()).toEqual({ lo: [] });
});
