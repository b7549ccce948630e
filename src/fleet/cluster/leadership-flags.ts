/** Encodes `avoidsLeadership` and `slowness` of a member as four bits, which are 0 for an ordinary member. */
import { type MemberIdentity, SLOW_CAUSES } from "./cluster-map.ts";

const CAUSE_MASK = 3;
const RECOVERING = 4;
const AVOIDS = 8;

type Flagged = Pick<MemberIdentity, "avoidsLeadership" | "slowness">;

export function leadershipFlags({ avoidsLeadership, slowness }: Flagged): number {
  const cause = slowness === undefined ? 0 : SLOW_CAUSES.indexOf(slowness.cause) + 1;
  return (
    cause | (slowness?.isRecovering === true ? RECOVERING : 0) | (avoidsLeadership === true ? AVOIDS : 0)
  );
}

/** Decodes the result of {@link leadershipFlags}. Returns null for an invalid combination of bits. */
export function fromLeadershipFlags(flags: number): Flagged | null {
  const cause = SLOW_CAUSES[(flags & CAUSE_MASK) - 1];
  const flagged: Flagged = {
    ...((flags & AVOIDS) === 0 ? {} : { avoidsLeadership: true }),
    ...(cause === undefined ? {} : { slowness: { cause, isRecovering: (flags & RECOVERING) !== 0 } }),
  };
  return leadershipFlags(flagged) === flags ? flagged : null;
}
