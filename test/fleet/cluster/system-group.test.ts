import { expect, test } from "vitest";
import { SystemGroup } from "../../../src/fleet/cluster/system-group.ts";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { nodeId } from "../../../src/foundation/base/ids.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

test.each([true, false])(
  "a proposal that times out is ambiguous only if an earlier attempt was (%s)",
  async (ambiguous) => {
    const world = new VirtualClock();
    let attempts = 0;
    const call = async () => {
      throw new CremaError("CREMA_UNREACHABLE", "no link", { ambiguous: ++attempts === 1 && ambiguous });
    };
    const group = new SystemGroup({
      self: nodeId("0000000000000001"),
      clock: world.process(),
      groups: { get: () => undefined },
      calls: { handle: () => {}, call },
      candidates: () => [nodeId("0000000000000002")],
    } as never);
    const failure = group
      .propose({ type: "raise-cluster-version", clusterVersion: 3, mapVersion: 1 }, 1_000)
      .catch((error: unknown) => error);
    await world.runUntil(() => false, 2_000);
    expect(attempts).toBeGreaterThan(1);
    expect(await failure).toMatchObject({ code: "CREMA_NO_LEADER", ambiguous });
  },
);
