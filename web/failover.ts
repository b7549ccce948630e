/** Notices when the page's node is lost, and continues on another member. */
import type { ClusterStatus } from "../src/index.ts";
import { abandonChanges, probe, untilAnswered } from "./ask.ts";
import { change, picture } from "./picture.ts";
import { delay, untilSeen } from "./watching.ts";

const PROBE_INTERVAL_MS = 1_500;
/** A node that refuses connections is lost after this many probes. */
const FAILURES_MAX = 2;

/** The ports of the members when the page was opened. The page's content policy lets it probe no others. */
let allowedPorts: ReadonlySet<number> | null = null;
/** Whether a change was sent to the lost node, and got no response. */
let isUnsure = false;

export function notePorts({ members }: ClusterStatus): void {
  allowedPorts ??= new Set(members.map(({ httpPort }) => httpPort));
}

export async function watchNode(): Promise<never> {
  for (let failures = 0; ; await delay(PROBE_INTERVAL_MS)) {
    await untilSeen();
    const found = await probe();
    failures = found === "alive" ? 0 : failures + 1;
    if (found === "silent" || failures >= FAILURES_MAX) await failOver();
    else if (found === "alive" && picture().isLost) {
      isUnsure = false;
      change({ isLost: false, successor: null });
    }
  }
}

/** Returns the address of this view, with its search, on the member at `address`. */
export function pageOn(address: string): string {
  const { view, database, match, isLiteral, keys } = picture();
  const query = new URLSearchParams({
    before: location.host,
    ...(isUnsure ? { unsure: "" } : {}),
    ...(database === 0 ? {} : { db: String(database) }),
    ...(keys === null ? {} : { [isLiteral ? "prefix" : "match"]: match }),
  });
  return `${location.protocol}//${address}/#${view}?${query}`;
}

/** Where a member serves its page. */
export function httpAddress(clusterAddress: string, httpPort: number): string {
  return `${clusterAddress.slice(0, clusterAddress.lastIndexOf(":"))}:${httpPort}`;
}

async function failOver(): Promise<void> {
  isUnsure = abandonChanges() || isUnsure;
  change({ isLost: true });
  const { status } = picture();
  const successor = status === null ? null : await successorIn(status);
  if (successor === null || picture().edit !== null) return change({ successor });
  location.replace(pageOn(successor));
  // The page ends here.
  await new Promise(() => undefined);
}

/** Returns the member that responds first, or else one that was alive and cannot be probed. */
function successorIn({ members, clusterId }: ClusterStatus): Promise<string | null> {
  const others = members.filter(({ self, state, httpPort }) => !self && httpPort !== 0 && state === "alive");
  const addressesOf = (isAllowed: boolean): readonly string[] =>
    others
      .filter(({ httpPort }) => allowedPorts?.has(httpPort) === isAllowed)
      .map(({ address, httpPort }) => httpAddress(address, httpPort));
  return Promise.any(
    addressesOf(true).map((address) => untilAnswered(address, clusterId ?? "").then(() => address)),
  ).catch(() => addressesOf(false)[0] ?? null);
}
