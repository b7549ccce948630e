import { expect, test } from "vitest";
import { type GivenNodeOptions, resolveNodeOptions } from "../../src/config/options.ts";

test.each<[GivenNodeOptions, string]>([
  [{ password: "x", passwordFile: "y" }, "options password and passwordFile contradict each other"],
  [{ passwordFile: "x", aclFile: "y" }, "options passwordFile and aclFile contradict each other"],
  [{ respTlsCert: "x" }, "options respTlsCert and respTlsKey belong together"],
  [{ respTlsKey: "x" }, "options respTlsCert and respTlsKey belong together"],
  [{ respTlsCa: "x" }, "option respTlsCa needs respTlsCert"],
  [{ aclFile: "" }, "option aclFile must be the path of a file, or null"],
])("%j is refused by name", (options, reason) => {
  expect(() => resolveNodeOptions(options)).toThrow(reason);
});
