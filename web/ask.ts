/**
 * Asks the node that the page came from. The browser adds the password that it was given for the page.
 */

import type { ClusterStatus, NodeEvent, RebalanceStatus, ReshardPlan, ReshardTarget } from "../src/index.ts";
import type { ClientList, HotKeyList, LockList } from "../src/requests/traffic/activity.ts";
import type { RecentEvents } from "../src/servers/admin/recorded-event.ts";
import type { HistoryAnswer } from "../src/servers/http/history-answer.ts";
import type { DatabaseList, KeyList, KeyValue, MemoryUse } from "../src/servers/http/key-answers.ts";
import type { ReshardAnswer } from "./picture.ts";

const TIMEOUT_MS = 8_000;
/** A node is lost after this time without any response. One that waits for its cluster responds within 5 s. */
const SILENCE_MS_MAX = 6_000;
const NO_RESPONSE = "the node did not respond";

/** The node has answered, and refused. */
export class Refused extends Error {
  override readonly name = "Refused";
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

/** When the node last responded to any request. */
let heardAtMs = 0;
/** Aborts the changes that wait for a response. They have no timeout, because an order may take minutes. */
const pendingChanges = new Set<AbortController>();

export const node = Object.freeze({
  status: (): Promise<ClusterStatus> => ask("/status"),
  rebalance: (): Promise<RebalanceStatus> => ask("/rebalance"),
  reshard: (): Promise<ReshardAnswer> => ask("/admin/reshard"),
  reshardPlan: (target: ReshardTarget): Promise<ReshardPlan> =>
    post("/admin/reshard", { ...target, dryRun: true }),
  leaveCost: (nodeId: string): Promise<{ readonly cost: string | null }> =>
    ask(`/admin/leave?nodeId=${nodeId}`),
  /** `of`: a node id, or `all`. */
  history: (of: string): Promise<HistoryAnswer> => ask(`/history?of=${of}`),
  recentEvents: (): Promise<RecentEvents> => ask("/events/recent"),
  clients: (): Promise<ClientList> => ask("/clients?limit=100"),
  hotKeys: (): Promise<HotKeyList> => ask("/hotkeys"),
  locks: (): Promise<LockList> => ask("/locks?limit=100"),
  databases: (): Promise<DatabaseList> => ask("/databases"),
  memory: (database: number, prefix: string): Promise<MemoryUse> =>
    ask(`/memory?db=${database}&${new URLSearchParams({ prefix })}`),
  keys: (database: number, match: string, cursor: string): Promise<KeyList> =>
    ask(`/keys?db=${database}&${new URLSearchParams({ match, cursor })}`),
  /** `cursor`: of a page of a collection; null for the first. */
  key: (database: number, key: string, cursor: string | null): Promise<KeyValue> =>
    ask(keyPath(database, key, { cursor })),
  /** This and the next are refused with status 412 if the key is no longer as `shown`. */
  editKey: (database: number, shown: KeyValue, member: string | null, body: string): Promise<void> =>
    ask(keyPath(database, shown.key, { member }), {
      method: "PUT",
      headers: { "if-match": `"${shown.version}"` },
      body,
    }),
  deleteKey: (database: number, shown: KeyValue): Promise<void> =>
    ask(keyPath(database, shown.key), { method: "DELETE", headers: { "if-match": `"${shown.version}"` } }),
  /** Resolves when it is carried out, which may take minutes. */
  order: (path: string, given: object): Promise<unknown> => post(path, given),
});

/** The text of a failed request. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function post<Answer>(path: string, given: object): Promise<Answer> {
  return ask(path, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(given),
  });
}

/** The key is no part of the path, from which the browser would remove `.` and `..`. */
function keyPath(database: number, key: string, more: Readonly<Record<string, string | null>> = {}): string {
  const query = new URLSearchParams({ db: String(database), key });
  for (const [name, value] of Object.entries(more)) if (value !== null) query.set(name, value);
  return `/keys/?${query}`;
}

async function ask<Answer>(path: string, init: RequestInit = {}): Promise<Answer> {
  const isChange = init.method !== undefined;
  const unsure = (message: string): string =>
    isChange ? `${message} (the change may have been applied)` : message;
  const pending = new AbortController();
  if (isChange) pendingChanges.add(pending);
  const signal = isChange ? pending.signal : AbortSignal.timeout(TIMEOUT_MS);
  const [response, text] = await fetch(here(path), { ...init, signal })
    .then(async (response) => [response, await response.text()] as const)
    .catch((cause: unknown) => Promise.reject(new Error(unsure(NO_RESPONSE), { cause })))
    .finally(() => pendingChanges.delete(pending));
  heardAtMs = performance.now();
  const isJson = response.headers.get("content-type")?.startsWith("application/json") === true;
  const body = isJson ? JSON.parse(text) : undefined;
  if (response.ok) return body;
  const message = typeof body?.message === "string" ? body.message : `status ${response.status}`;
  throw new Refused(body?.ambiguous === false ? message : unsure(message), response.status);
}

/** Probes the node. Other responses count too, because a probe may wait behind them for one of the browser's few connections. */
export async function probe(): Promise<"alive" | "unreachable" | "silent"> {
  const begunMs = performance.now();
  const signal = AbortSignal.timeout(SILENCE_MS_MAX);
  const hasResponded = await fetch(here("/healthz"), { method: "HEAD", cache: "no-store", signal }).then(
    () => true,
    () => heardAtMs > begunMs,
  );
  return hasResponded ? "alive" : signal.aborted ? "silent" : "unreachable";
}

/** Rejects the changes that wait for a response. Returns whether there were any. */
export function abandonChanges(): boolean {
  const { size } = pendingChanges;
  for (const pending of pendingChanges) pending.abort();
  return size > 0;
}

/** A page that was opened with a password in its address may not ask relative to it. */
function here(path: string): string {
  return location.origin + path;
}

/** Calls `onEvent` for each event until the stream ends, or `signal` ends it. */
export async function followEvents(onEvent: (event: NodeEvent) => void, signal: AbortSignal): Promise<void> {
  const { body, ok, status } = await fetch(here("/events"), { signal });
  if (!ok || body === null) throw new Refused(`status ${status}`, status);
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const event: NodeEvent | { readonly type: "heartbeat" } = JSON.parse(line);
      if (event.type !== "heartbeat") onEvent(event);
    }
  }
}

/** Resolves if the member of `clusterId` at `address` answers this browser. What it says stays hidden, and so does why it does not. */
export async function untilAnswered(address: string, clusterId: string): Promise<void> {
  await fetch(`${location.protocol}//${address}/dashboard/here?cluster=${clusterId}`, {
    mode: "no-cors",
    credentials: "omit",
    signal: AbortSignal.timeout(2_000),
  });
}
