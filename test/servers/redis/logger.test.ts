import { expect, test } from "vitest";
import { lineLogger } from "../../../src/servers/redis/logger.ts";

function opened() {
  const lines: string[] = [];
  return { lines, logger: lineLogger((level, line) => lines.push(`${level} ${line}`)) };
}

test("fields stand behind the text, and nothing where there are none", () => {
  const { lines, logger } = opened();
  logger.warn({ client: 7 }, "a client is closed");
  logger.info({}, "open");
  expect(lines).toEqual(['warn a client is closed {"client":7}', "info open"]);
});

test("an error says what happened and where", () => {
  const { lines, logger } = opened();
  logger.error({ error: new TypeError("no such thing") }, "a command failed");
  expect(lines[0]).toMatch(
    /^error a command failed {"error":"TypeError: no such thing\\n +at .*logger\.test\.ts/,
  );
});
