/** The changes and faults of the drill. Each replacement takes the oldest machine, so the three together leave none of the first. */
import type { Random } from "../../src/foundation/base/random.ts";
import type { Fleet } from "./fleet.ts";

export interface Step {
  readonly name: string;
  /** Whether an operator chose the change, so that no write may fail. */
  readonly isPlanned: boolean;
  run(fleet: Fleet, random: Random): Promise<void>;
}

const planned = (name: string, run: Step["run"]): Step => ({ name, isPlanned: true, run });
const fault = (name: string, run: Step["run"]): Step => ({ name, isPlanned: false, run });

/** The sequences that a seed shuffles and `--steps` selects. Each begins and ends with three machines. */
export const STEPS: Readonly<Record<string, readonly Step[]>> = {
  "stop-first": [
    planned("stop-first", async (fleet) => {
      await fleet.retire(fleet.oldest);
      await fleet.add(1);
    }),
  ],
  "start-first": [
    planned("start-first", async (fleet) => {
      await fleet.add(1);
      await fleet.retire(fleet.oldest);
    }),
  ],
  kill: [
    fault("kill", async (fleet) => {
      await fleet.kill(fleet.oldest);
      await fleet.add(1);
    }),
  ],
  "pause-3": [fault("pause-3", (fleet) => fleet.pauseFollower(3))],
  "pause-30": [fault("pause-30", (fleet) => fleet.pauseFollower(30))],
  scale: [
    planned("scale to 5", async (fleet) => {
      await fleet.add(2);
      await fleet.spread();
    }),
    planned("scale to 3", async (fleet, random) => {
      // The newest machine stays, so that data must move.
      for (const machine of random.shuffle(fleet.machines.slice(0, -1)).slice(0, 2))
        await fleet.retire(machine);
    }),
  ],
};
