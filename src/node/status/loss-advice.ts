/**
 * What somebody should do when members that are needed do not answer: said in the log, in errors, and where a node says that it is not ready.
 */
import type { Member } from "../../contracts/member.ts";

/** How a majority comes back, in a few words. `durable`: the members have disks. */
export function wayBack({ durable, options }: Pick<Member, "durable" | "options">): string {
  const advice = durable
    ? "start or reconnect their machines, or run 'crema recover' if they are permanently lost"
    : "reconnect them if they are still running, or run 'crema recover' if they have exited: their in-memory data is lost";
  if (options.autoRecoverMs === 0) return advice;
  return `--auto-recover rebuilds the shards after ${options.autoRecoverMs / 1_000} s if the system group has a majority; otherwise ${advice}`;
}
