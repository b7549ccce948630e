import { expect, test } from "vitest";
import { DEFAULT_NODE_OPTIONS } from "../../src/config/options.ts";
import { plainFlags, withoutSecrets } from "../../src/run/process-facts.ts";

test("an option that is secret, or that nobody knows, is named without its value", () => {
  const table = { secret: { isSecret: true }, port: {} } as const;
  expect(withoutSecrets({ secret: "s3cr3t", port: 1, other: "?" }, table)).toEqual({
    secret: "left out",
    port: 1,
    other: "left out",
  });
  expect(withoutSecrets(DEFAULT_NODE_OPTIONS)).toEqual(DEFAULT_NODE_OPTIONS);
});

test("of the flags of Node.js only switches and numbers are told", () => {
  const flags = ["--max-old-space-size=4096", "--expose-gc", "--eval", "const token = 's3cr3t'"];
  expect(plainFlags([...flags, "--import=data:text/javascript,0", "-r", "./secret.js"])).toEqual(
    flags.slice(0, 3),
  );
});
