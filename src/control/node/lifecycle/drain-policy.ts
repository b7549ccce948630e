/** How long a draining node waits until other members hold its data. */

/** From the longest wait to the shortest. */
const POLICIES = ["until-safe", "until-safe-or-all-leave", "until-timeout", "while-peers-reachable"] as const;

/**
 * - `until-safe`: as long as any data would be lost with the node, even beyond `drainTimeoutMs`.
 * - `until-safe-or-all-leave`: the same, unless all other members are leaving too.
 * - `until-timeout`: `drainTimeoutMs`, because the process is ending. Longer only while a healthy member takes over last copies.
 * - `while-peers-reachable`: the same, and only briefly if unreachable members would have to come back first.
 */
export type DrainPolicy = (typeof POLICIES)[number];

/** The policy that waits less. */
export function shorterPolicy(one: DrainPolicy, other: DrainPolicy): DrainPolicy {
  return POLICIES.indexOf(one) > POLICIES.indexOf(other) ? one : other;
}

/** Whether the node leaves at its timeout even if data is lost. */
export function acceptsLoss(policy: DrainPolicy): boolean {
  return policy === "until-timeout" || policy === "while-peers-reachable";
}
