import { expect, test } from "vitest";
import { type GivenNodeOptions, resolveNodeOptions } from "../../../src/foundation/config/options.ts";

test.each<[GivenNodeOptions, string]>([
  [{ password: "x", passwordFile: "y" }, "options password and passwordFile are mutually exclusive"],
  [{ passwordFile: "x", aclFile: "y" }, "options passwordFile and aclFile are mutually exclusive"],
  [{ respTlsCert: "x" }, "options respTlsCert and respTlsKey must be set together"],
  [{ respTlsKey: "x" }, "options respTlsCert and respTlsKey must be set together"],
  [{ respTlsCa: "x" }, "option respTlsCa needs respTlsCert"],
  [{ aclFile: "" }, "option aclFile must be a file path or null"],
])("%j is refused by name", (options, reason) => {
  expect(() => resolveNodeOptions(options)).toThrow(reason);
});
