/**
 * Keeps the picture true: asks again when something has happened and every few seconds.
 */
import type { ClusterStatus } from "../src/index.ts";
import { followEvents, messageOf, node, Refused } from "./ask.ts";
import { change, picture } from "./picture.ts";

const CALM_MS = 5_000;
const BUSY_MS = 1_000;
/** After an event others mostly follow. */
const SOON_MS = 250;
/** A large cluster has much to tell: it is asked for a small part of the time. */
const PAUSE_PER_ANSWER = 4;
const HISTORY_MS = 10_000;
const RETRY_MS = 1_000;

let hasNews = false;
let hasNewEvents = false;
let wake: () => void = () => {};

/** Something has happened: the status is asked for soon. */
export function lookSoon(): void {
  hasNews = true;
  wake();
}

export async function watchStatus(): Promise<never> {
  for (;;) {
    const begunMs = performance.now();
    let isAnswered = true;
    try {
      const [status, rebalance] = await Promise.all([node.status(), node.rebalance()]);
      change({ status, rebalance, refused: null });
      if (isReshardOutdated(status)) await askResharding();
    } catch (error) {
      // A node that waits for its cluster refuses, and so does one whose users have changed.
      isAnswered = error instanceof Refused;
      change({ refused: messageOf(error) });
    }
    const tookMs = isAnswered ? performance.now() - begunMs : 0;
    const { status, rebalance } = picture();
    const isBusy =
      !isAnswered ||
      status === null ||
      (status.merge ?? status.split)?.paused === false ||
      (rebalance?.moves.length ?? 0) > 0;
    await pause(tookMs * PAUSE_PER_ANSWER + SOON_MS, isBusy ? BUSY_MS : CALM_MS);
  }
}

/** The request asks every member, so it is repeated only while something changes. */
function isReshardOutdated({ mapVersion }: ClusterStatus): boolean {
  const { reshard } = picture();
  if (reshard?.mapVersion !== mapVersion) return true;
  const change = reshard.merge ?? reshard.split;
  return reshard.shardsDone < reshard.shardCount || (change !== null && change.phase !== "paused");
}

export function askResharding(): Promise<void> {
  return node.reshard().then((reshard) => change({ reshard }), leaveAsItWas);
}

export async function watchHistory(): Promise<never> {
  for (;;) {
    await untilSeen();
    await Promise.all([askLoad(), node.history("all").then((fleet) => change({ fleet }), leaveAsItWas)]);
    await delay(HISTORY_MS);
  }
}

/** Events of this node are fetched within a second, those of other nodes within ten. */
export async function watchRecentEvents(): Promise<never> {
  for (let dueMs = 0; ; await delay(BUSY_MS)) {
    await untilSeen();
    if (picture().view !== "cluster" || (!hasNewEvents && performance.now() < dueMs)) continue;
    hasNewEvents = false;
    const begunMs = performance.now();
    await node.recentEvents().then((events) => change({ events }), leaveAsItWas);
    dueMs = performance.now() + HISTORY_MS;
    await delay((performance.now() - begunMs) * PAUSE_PER_ANSWER);
  }
}

/** These requests ask every member, so they are sent only while their view is open. */
export async function watchActivity(): Promise<never> {
  for (;;) {
    await delay(CALM_MS);
    await untilSeen();
    if (picture().view === "activity") await askActivity();
  }
}

export async function askActivity(): Promise<void> {
  const [clients, hotKeys, locks] = await Promise.all([
    node.clients().catch(messageOf),
    node.hotKeys().catch(messageOf),
    node.locks().catch(messageOf),
  ]);
  change({ activity: { clients, hotKeys, locks } });
}

/** null: of the whole fleet. */
export function showLoadOf(loadOf: string | null): void {
  change({ loadOf, load: null });
  void askLoad();
}

async function askLoad(): Promise<void> {
  const { loadOf, status, view } = picture();
  if (loadOf === null || view !== "load") return;
  // One that has gone tells nothing more.
  if (!status?.members.some(({ nodeId, state }) => nodeId === loadOf && state === "alive"))
    return change({ loadOf: null, load: null });
  await node.history(loadOf).then((load) => {
    if (picture().loadOf === loadOf) change({ load });
  }, leaveAsItWas);
}

/** The notices of the page say whether the node is lost or refuses. */
function leaveAsItWas(): void {}

/** Only while somebody looks: a browser has few connections to one node, and all its pages share them. */
export async function watchEvents(): Promise<never> {
  for (;;) {
    await untilSeen();
    const hiding = new AbortController();
    const onHidden = () => hiding.abort();
    document.addEventListener("visibilitychange", onHidden, { once: true });
    const isRefused = await followEvents(() => {
      hasNewEvents = true;
      lookSoon();
    }, hiding.signal).then(
      () => false,
      (error) => error instanceof Refused,
    );
    document.removeEventListener("visibilitychange", onHidden);
    // The stream has broken: perhaps the node, too.
    if (!isRefused) lookSoon();
    await delay(isRefused ? CALM_MS : RETRY_MS);
  }
}

export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export async function untilSeen(): Promise<void> {
  while (document.hidden)
    await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
}

/** Waits for `longMs`, or only for `shortMs` if something happens; and for a page that nobody sees until it is seen. */
async function pause(shortMs: number, longMs: number): Promise<void> {
  await delay(shortMs);
  await untilSeen();
  if (!hasNews)
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, Math.max(0, longMs - shortMs));
      wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  hasNews = false;
}
