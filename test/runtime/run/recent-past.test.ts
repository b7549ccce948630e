import { expect, test } from "vitest";
import { RecentPast } from "../../../src/runtime/run/recent-past.ts";

test("lines and events are told in their order, with their time, and without lines for debugging", () => {
  const past = new RecentPast();
  past.line("warn", "first");
  past.line("debug", "not kept");
  past.line("info", "second");
  past.line("warn", "third");
  past.event({ type: "map-changed", version: 2 });
  const time = expect.stringMatching(/^\d{4}-.+Z$/);
  expect(past.lines).toEqual([
    { time, level: "warn", message: "first" },
    { time, level: "info", message: "second" },
    { time, level: "warn", message: "third" },
  ]);
  expect(past.events).toEqual([{ time, type: "map-changed", version: 2 }]);
});

test("what comes often does not push out what is rare", () => {
  const past = new RecentPast();
  past.line("error", "rare");
  past.event({ type: "disk-full", reason: "rare" });
  for (let version = 1; version <= 1_000; version++) {
    past.line("info", `line ${version}`);
    past.event({ type: "map-changed", version });
  }
  expect(past.lines).toHaveLength(201);
  expect(past.lines[0]).toMatchObject({ message: "rare" });
  expect(past.lines[1]).toMatchObject({ message: "line 801" });
  expect(past.events).toHaveLength(201);
  expect(past.events[0]).toMatchObject({ type: "disk-full" });
  expect(past.events.at(-1)).toMatchObject({ version: 1_000 });
});
