/** Asks all who have something until enough of them have answered, or time is over. */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Quota } from "./quota.ts";

export interface GatheringOptions {
  readonly clock: Clock;
  readonly peers: readonly NodeId[];
  /** Those of `peers` that are asked first. The others are asked when one of these fails or is late. Default: all. */
  readonly preferred?: readonly NodeId[];
  readonly quota: Quota;
  readonly timeoutMs: number;
  /** Resolves to whether `peer` has answered; never rejects. */
  ask(peer: NodeId): Promise<boolean>;
}

/** Resolves when it is over: to whether enough have answered. */
export async function gather({
  clock,
  peers,
  preferred = peers,
  quota,
  timeoutMs,
  ask,
}: GatheringOptions): Promise<boolean> {
  const reserves = peers.filter((peer) => !preferred.includes(peer));
  const askReserves = (): void => {
    for (const peer of reserves.splice(0)) void insist(peer);
  };
  const insist = async (peer: NodeId): Promise<void> => {
    const hasAnswered = await ask(peer);
    if (quota.isOver) return;
    if (hasAnswered) quota.answer(peer);
    else {
      askReserves();
      clock.setTimer(RETRY_MS.link, () => {
        if (!quota.isOver) void insist(peer);
      });
    }
  };
  const timer = clock.setTimer(timeoutMs, () => quota.end());
  const lateTimer =
    reserves.length === 0 ? null : clock.setTimer(Math.min(RETRY_MS.link, timeoutMs / 2), askReserves);
  if (!quota.isOver) for (const peer of preferred) void insist(peer);
  const isEnough = await quota.over;
  timer.cancel();
  lateTimer?.cancel();
  return isEnough;
}
