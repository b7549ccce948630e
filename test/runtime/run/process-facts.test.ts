import { expect, test } from "vitest";
import { DEFAULT_NODE_OPTIONS } from "../../../src/foundation/config/options.ts";
import { plainFlags, processFacts, withoutSecrets } from "../../../src/runtime/run/process-facts.ts";
import { RecentPast } from "../../../src/runtime/run/recent-past.ts";

test("an option that is secret, or that nobody knows, is named without its value", () => {
  const table = { secret: { isSecret: true }, port: {} } as const;
  expect(withoutSecrets({ secret: "s3cr3t", port: 1, other: "?" }, table)).toEqual({
    secret: "left out",
    port: 1,
    other: "left out",
  });
  expect(withoutSecrets(DEFAULT_NODE_OPTIONS)).toEqual(DEFAULT_NODE_OPTIONS);
});

test("the arguments of a seed's command are left out", () => {
  const options = { ...DEFAULT_NODE_OPTIONS, seeds: ["a:1", "exec:list --token s3cr3t"] };
  expect(JSON.stringify(processFacts(options, new RecentPast()))).toContain('["a:1","exec:list ..."]');
});

test("of the flags of Node.js only switches and numbers are told", () => {
  const flags = ["--max-old-space-size=4096", "--expose-gc", "--eval", "const token = 's3cr3t'"];
  expect(plainFlags([...flags, "--import=data:text/javascript,0", "-r", "./secret.js"])).toEqual(
    flags.slice(0, 3),
  );
});
