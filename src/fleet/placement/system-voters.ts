/**
 * Which nodes vote in the system group, which owns the cluster map: few enough to agree quickly, enough to
 * survive failures, spread over hosts and zones.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { SYSTEM_VOTERS_MAX } from "../../foundation/base/limits.ts";
import { type PlacementMember, sortedMembers } from "./placement-member.ts";
import { withUnavailable } from "./unavailable-replicas.ts";

/** The number of voters: 1 of 1 member, 2 of 2, 3 of 3 or 4, and 5 of 5 or more. */
export function systemVoterTarget(members: number): number {
  if (members <= 2) return members;
  return members < 5 ? 3 : 5;
}

/** With this many living voters the group survives the loss of one more. */
const ENOUGH_ALIVE = 3;

/**
 * Plans the voters. Current voters stay, unless another choice spreads better over hosts and zones; draining ones go. A
 * dead voter keeps its place while nobody can replace it, so failures never make the group weaker. With three
 * or more living members dead voters go: three of three survive one more loss, just as four of five do, and
 * do not depend on a machine that may never return.
 */
export function planSystemVoters(members: readonly PlacementMember[], current: readonly NodeId[]): NodeId[] {
  const sorted = sortedMembers(members);
  const alive = sorted.filter(({ state }) => state === "alive");
  const known = [...new Set(current)];
  if (alive.length === 0) return known.filter((id) => sorted.some((member) => member.id === id));
  const deadVoters = known.filter((id) =>
    sorted.some((member) => member.id === id && member.state === "dead"),
  );
  const counted = alive.length >= ENOUGH_ALIVE ? alive.length : alive.length + deadVoters.length;
  const target = Math.min(systemVoterTarget(counted), votersMaxOn(alive));

  const voters = known.flatMap((id) => alive.find((member) => member.id === id) ?? []);
  while (voters.length > target) voters.splice(lastOfMostCrowded(voters), 1);
  while (voters.length < target) {
    const spare = leastCrowdedSpare(alive, voters, voters);
    if (spare === undefined) break;
    voters.push(spare);
  }
  // Each exchange makes hosts or zones more even, so this ends: there are at most five voters.
  for (let exchange = 0; exchange < target; exchange++) {
    const leaving = lastOfMostCrowded(voters);
    const rest = voters.toSpliced(leaving, 1);
    const [spare, former] = [leastCrowdedSpare(alive, voters, rest), voters[leaving]];
    if (spare === undefined || former === undefined || crowding(rest, spare) >= crowding(rest, former)) break;
    voters.splice(leaving, 1);
    voters.push(spare);
  }
  return withUnavailable(
    voters.map(({ id }) => id),
    known,
    sorted,
    target,
  );
}

/** Three voters on three hosts survive the loss of a host. Five do not if one host must have three of them. */
function votersMaxOn(alive: readonly PlacementMember[]): number {
  const sizes = new Map<string, number>();
  for (const { id, host = id } of alive) sizes.set(host, (sizes.get(host) ?? 0) + 1);
  const places = [...sizes.values()].reduce((sum, size) => sum + Math.min(size, 2), 0);
  return sizes.size >= 3 && places < SYSTEM_VOTERS_MAX ? 3 : SYSTEM_VOTERS_MAX;
}

/** Rises with the `voters` on the host of `member`, and then with those in its zone. */
function crowding(voters: readonly PlacementMember[], member: PlacementMember): number {
  let crowding = 0;
  for (const { id, host = id, zone } of voters) {
    if (host === (member.host ?? member.id)) crowding += SYSTEM_VOTERS_MAX + 1;
    if (zone === member.zone) crowding++;
  }
  return crowding;
}

/** The position of the last of the most crowded voters; -1 without voters. */
function lastOfMostCrowded(voters: readonly PlacementMember[]): number {
  const crowdings = voters.map((voter) => crowding(voters, voter));
  return crowdings.lastIndexOf(Math.max(...crowdings));
}

/** Of the members that are not `voters`, the one with the lowest id among those that are least crowded by `staying`. */
function leastCrowdedSpare(
  alive: readonly PlacementMember[],
  voters: readonly PlacementMember[],
  staying: readonly PlacementMember[],
): PlacementMember | undefined {
  const spares = alive.filter((member) => !voters.includes(member));
  const crowdings = spares.map((spare) => crowding(staying, spare));
  return spares[crowdings.indexOf(Math.min(...crowdings))];
}
