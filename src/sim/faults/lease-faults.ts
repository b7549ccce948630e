/**
 * The faults for read leases. Clocks drift up to their bound, machines are suspended, leaderships are transferred, and the
 * setting is switched off and on under load.
 */
import { READ_LEASES } from "../../fleet/cluster/settings/read-leases.ts";
import { driftingClockOf, FASTEST_RATE, SLOWEST_RATE } from "../drifting-clock.ts";
import type { FleetLife } from "../machine.ts";
import { pick } from "../pick.ts";
import { outcomeOf } from "./checked-workload.ts";
import { drawDurationMs, drawMember, type Fault, type FaultTools } from "./fault.ts";

export const LEASES: Fault = {
  kind: "leases",
  begin(tools) {
    const random = tools.random.fork();
    tools.fleet.drawLeaseRate = () => pick(random, [SLOWEST_RATE, FASTEST_RATE]);
    tools.count("leases");
  },
  inject(tools) {
    const life = drawMember(tools);
    return life === null ? null : pick(tools.random, [suspend, handOver, switchOff])(tools, life);
  },
};

function suspend({ fleet, random }: FaultTools, life: FleetLife): string {
  const durationMs = drawDurationMs(random, 500, 2_000);
  driftingClockOf(life.node).suspend(durationMs);
  fleet.pause(life, durationMs);
  return `${life.name} is suspended`;
}

function handOver({ random }: FaultTools, { name, node }: FleetLife): string {
  for (const { id, raft } of node.groups.groups()) {
    if (raft.role !== "leader" || raft.configuration.leases !== true) continue;
    raft.transferLeader(pick(random, raft.configuration.voters));
    node.groups.markDirty(id);
  }
  return `${name} hands over its leased shards`;
}

function switchOff(tools: FaultTools, life: FleetLife): string {
  const set = ({ node }: FleetLife, value: string): void =>
    void outcomeOf(
      node.control.settings.change(
        () => [{ kind: "config", name: READ_LEASES, value }],
        node.options.requestTimeoutMs,
      ),
    );
  set(life, "no");
  tools.later(drawDurationMs(tools.random, 500, 2_000), () => {
    const other = drawMember(tools);
    if (other !== null) set(other, "yes");
  });
  return `read leases are switched off through ${life.name}, and on again`;
}
