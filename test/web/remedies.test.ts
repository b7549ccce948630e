/**
 * Machines raise alarms by their names; the page has the words for them.
 */
import { expect, test } from "vitest";
import { ALARM_RULES } from "../../src/http/alarms.ts";
import { ALARMS } from "../../web/remedies.ts";
import { readSource } from "../architecture/imports.ts";

test("the page knows each alarm that a machine raises, and the documents explain it", () => {
  const raised = Object.keys(ALARM_RULES);
  expect(Object.keys(ALARMS)).toEqual(raised);
  const documented = readSource("docs/guides/monitoring.md");
  expect(raised.filter((alarm) => !documented.includes(`\`${alarm}\``))).toEqual([]);
});
