/** Decides from the reports of a shard's replicas what `crema recover` would skip. Pure. */
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { SkipPlan } from "../../../requests/contracts/quarantine.ts";
import { STEPS_PER_COMMAND, WHOLE_ENTRY } from "../../../storage/shard/entry-steps.ts";
import type { HaltReport, ReplicaHealth } from "./replica-health.ts";

export interface PlannedSkip {
  readonly plan: SkipPlan;
  /** The leader that will propose the skip record, or null if no halted replica leads. */
  readonly leader: NodeId | null;
  /** The replica that salvages its state, or null if no salvage is needed or possible. */
  readonly source: NodeId | null;
}

type Halted = ReplicaHealth & { readonly node: NodeId; readonly halt: HaltReport };

/** Returns the plan for a skip, or null if no replica is halted. */
export function planSkip(replicas: ReadonlyMap<NodeId, ReplicaHealth>): PlannedSkip | null {
  const all = [...replicas].map(([node, health]) => ({ ...health, node }));
  const halted = all
    .filter((replica): replica is Halted => replica.halt !== null)
    .sort((one, other) => other.halt.index - one.halt.index || Number(other.leads) - Number(one.leads));
  const leader = halted.find(({ leads }) => leads) ?? null;
  const first = leader ?? halted[0];
  if (first === undefined) return null;
  const { index } = first.halt;
  const here = halted.filter(({ halt }) => halt.index === index);
  const holding = (holds: HaltReport["holds"]) => here.find(({ halt }) => halt.holds === holds);
  const basis = holding("exact") ?? holding("salvageable");
  const { shard, halt, details } = basis ?? first;
  const passed = all.find(
    (replica) => replica.applied >= index && (replica.canCopy || replica.halt === null),
  );
  const obstacle = (): string | null => {
    if (passed !== undefined)
      return `node ${passed.node} has applied the entry, so the other replicas copy its state automatically`;
    if (here.some((replica) => !replica.halt.isQuarantined))
      return "a replica is still restoring its state or retrying the entry; try again shortly";
    if (leader === null)
      return "the shard needs a leader that has reached the entry, and a majority of its voters";
    if (basis === undefined)
      return "no replica holds a usable state; restart their nodes, or restore a backup";
    return null;
  };
  const plan: SkipPlan = {
    shard,
    index,
    step: halt.step,
    reason: halt.reason,
    scope:
      halt.step === WHOLE_ENTRY
        ? "entry"
        : halt.step % STEPS_PER_COMMAND === 0
          ? "command"
          : "waiting-command",
    ...(details ?? { commandCount: 0, commands: [], removedKeys: [], removedKeyCount: 0 }),
    silent: first.members.filter((member) => !replicas.has(member)),
    obstacle: obstacle(),
  };
  return {
    plan,
    leader: leader?.node ?? null,
    source: basis?.halt.holds === "salvageable" ? basis.node : null,
  };
}
