// @tier full-compute
import { describe, expect, it } from "vitest";
import { amount } from "../../support/amount.ts";
import { RecordedFleet } from "./recorded-fleet.ts";

describe("a large group", () => {
  it.each([amount(250, 1_000)])("of %i joins, agrees, and sees a crash, without a false positive", (size) => {
    const network = RecordedFleet.group(size);
    expect(network.converged()).toBe(true);
    network.crash(network.node(size / 2));
    expect(network.runUntil(() => network.converged(), 60_000)).toBe(true);
    const died = network.members.map((node) => network.eventsOf(node, "member-died").length);
    expect(died.reduce((sum, count) => sum + count, 0)).toBe(size - 1);
  });
});
