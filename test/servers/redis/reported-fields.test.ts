// @tier full-timing
/** Libraries index the replies of INFO and CLIENT INFO without a check, so each field of Redis must exist, with the same kind of value. */
import { expect, test } from "vitest";
import { controlledServers } from "./controlled-servers.ts";

const { isMissing, redis, node } = controlledServers();

/** These lines describe the items of a list, and are not fields. */
const ITEM = /^(?:listener\d|io_thread_\d|module$|cmdstat_|errorstat_|latency_percentiles_|db\d)/;
const HEXADECIMAL = /sha1|_id$|replid/;

function kindOf(name: string, value: string): string {
  if (HEXADECIMAL.test(name)) return "text";
  return /^-?\d+$/.test(value) ? "integer" : /^-?\d+\.\d+$/.test(value) ? "fraction" : "text";
}

test.skipIf(isMissing)("INFO has every field of Redis in its section", async () => {
  const [expected, actual] = await Promise.all(
    [redis, node].map(async (server) => {
      const sections = (await server.ask("INFO", "everything")).split("# ").map((text) => text.split("\r\n"));
      return sections.flatMap(([title, ...lines]) =>
        lines
          .map((line) => line.split(/:(.*)/))
          .filter(([name]) => name !== "" && !ITEM.test(name))
          .map(([name, value]) => `${title} ${name} ${kindOf(name, value)}`),
      );
    }),
  );
  expect(expected.length).toBeGreaterThan(200);
  expect(expected.filter((field) => !actual.includes(field))).toEqual([]);
  expect(new Set(actual).size).toBe(actual.length);
});

test.skipIf(isMissing)(
  "CLIENT INFO has the fields of Redis in their order, and counts the same traffic",
  async () => {
    const [expected, actual] = await Promise.all(
      [redis, node].map(async (server) => {
        const client = await server.connect();
        for (const key of ["a", "b"]) await client.ask("SET", key, "value");
        const fields = (await client.ask("CLIENT", "INFO"))
          .trim()
          .split(" ")
          .map((field) => field.split("="));
        return fields.map(
          ([name, value]) => `${name} ${/^tot-(?:net|cmds)/.test(name) ? value : kindOf(name, value)}`,
        );
      }),
    );
    expect(actual).toEqual(expected);
  },
);
