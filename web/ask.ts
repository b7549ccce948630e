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

/** The node has answered, and refused. */
export class Refused extends Error {
  override readonly name = "Refused";
  readonly status: number;

  constructor(message: string, status: number) {
    super(message);
    this.status = status;
  }
}

export const node = Object.freeze({
  status: (): Promise<ClusterStatus> => ask("/status"),
  rebalance: (): Promise<RebalanceStatus> => ask("/rebalance"),
  reshard: (): Promise<ReshardAnswer> => ask("/admin/reshard"),
  reshardPlan: (target: ReshardTarget): Promise<ReshardPlan> =>
    post("/admin/reshard", { ...target, dryRun: true }),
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
  key: (database: number, key: string): Promise<KeyValue> => ask(keyPath(database, key)),
  /** This and the next are refused with status 412 if the key is no longer as `shown`. */
  editKey: (database: number, shown: KeyValue, member: string | null, body: string): Promise<void> =>
    ask(keyPath(database, shown.key) + (member === null ? "" : `&${new URLSearchParams({ member })}`), {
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

function keyPath(database: number, key: string): string {
  return `/keys/${encodeURIComponent(key)}?db=${database}`;
}

async function ask<Answer>(path: string, init: RequestInit = {}): Promise<Answer> {
  const signal = init.method === undefined ? AbortSignal.timeout(TIMEOUT_MS) : null;
  const response = await fetch(here(path), { ...init, signal });
  const body = response.status === 204 ? undefined : await response.json();
  if (response.ok) return body;
  const message = typeof body?.message === "string" ? body.message : `status ${response.status}`;
  const mayBeApplied = body?.ambiguous === true && init.method !== undefined;
  throw new Refused(
    mayBeApplied ? `${message} (the change may have been applied)` : message,
    response.status,
  );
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
