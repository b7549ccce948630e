/** Asks all who have something until enough of them have answered, or time is over. */
import type { NodeId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { Quota } from "./quota.ts";

/** Who did not answer is asked again after this. */
const RETRY_MS = 200;

export interface GatheringOptions {
  readonly clock: Clock;
  readonly peers: readonly NodeId[];
  readonly quota: Quota;
  readonly timeoutMs: number;
  /** Resolves to whether `peer` has answered; never rejects. */
  ask(peer: NodeId): Promise<boolean>;
}

/** Resolves when it is over: to whether enough have answered. */
export async function gather({ clock, peers, quota, timeoutMs, ask }: GatheringOptions): Promise<boolean> {
  const insist = async (peer: NodeId): Promise<void> => {
    const hasAnswered = await ask(peer);
    if (quota.isOver) return;
    if (hasAnswered) quota.answer(peer);
    else
      clock.setTimer(RETRY_MS, () => {
        if (!quota.isOver) void insist(peer);
      });
  };
  const timer = clock.setTimer(timeoutMs, () => quota.end());
  if (!quota.isOver) for (const peer of peers) void insist(peer);
  const isEnough = await quota.over;
  timer.cancel();
  return isEnough;
}
