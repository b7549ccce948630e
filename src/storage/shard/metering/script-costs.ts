/** The steps that scripts have taken lately on this replica. A leader batches scripts by them; they are no replicated state. */
import { SCRIPTS_KEPT_MAX } from "../../../foundation/base/limits.ts";

/** How much of an expensive run is remembered after each further one. */
const DECAY = 0.99;

export class ScriptCosts {
  readonly #steps = new Map<string, { steps: number }>();

  /** `name`: of the script or function. undefined: it has not run here. */
  stepsOf(name: string): number | undefined {
    return this.#steps.get(name)?.steps;
  }

  note(name: string, steps: number): void {
    const known = this.#steps.get(name);
    if (known !== undefined) {
      known.steps = Math.max(steps, known.steps * DECAY);
      return;
    }
    if (this.#steps.size >= SCRIPTS_KEPT_MAX) this.#steps.clear();
    this.#steps.set(name, { steps });
  }
}
