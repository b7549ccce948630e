/**
 * How long a node that leaves waits until others hold what it holds.
 */

/** From the most patient to the least. */
const PATIENCE = ["always", "unless-all-leave", "in-budget", "in-hope"] as const;

/**
 * `always`: as long as anything would be lost with it, beyond its budget, too. `unless-all-leave`: the same, but not when all others leave as
 * well. `in-budget`: no longer than its budget, for its process ends. `in-hope`: nor when others would have to come back first.
 */
export type Patience = (typeof PATIENCE)[number];

export function lessPatient(one: Patience, other: Patience): Patience {
  return PATIENCE.indexOf(one) > PATIENCE.indexOf(other) ? one : other;
}

/** Whether a node goes when its budget is over, whatever is lost with it. */
export function acceptsLoss(patience: Patience): boolean {
  return patience === "in-budget" || patience === "in-hope";
}
