import { expect, test } from "vitest";
import { resolveNodeOptions } from "../../../src/foundation/config/options.ts";
import { addressFamilyWarning } from "../../../src/network/net/advertised-host.ts";

test.each(["fd00::5", "::1", "2001:db8:0:0:0:0:0:1"])(
  "%s may be advertised without brackets",
  (advertise) => {
    expect(resolveNodeOptions({ advertise }).advertise).toBe(`[${advertise}]`);
  },
);

test.each(["a:b:c", "1::2::3", "fd00:::5", "::", "fe80::1"])("%s cannot be advertised", (advertise) => {
  expect(() => resolveNodeOptions({ advertise })).toThrow("advertise");
});

test("an IPv6 address in front of an IPv4 listener causes a warning", () => {
  expect(addressFamilyWarning("0.0.0.0", "[fd00::5]:7946")).toContain("--host ::");
  expect(addressFamilyWarning("::", "[fd00::5]")).toBeNull();
  expect(addressFamilyWarning("0.0.0.0", "10.0.0.5")).toBeNull();
});
