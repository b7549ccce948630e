/**
 * What the page knows, and who is told when that changes.
 */

import type {
  ClusterStatus,
  RebalanceStatus,
  ReshardPlan,
  ReshardStatus,
  ReshardTarget,
} from "../src/index.ts";
import type { ClientList, HotKeyList, LockList } from "../src/requests/traffic/activity.ts";
import type { RecentEvents } from "../src/servers/admin/recorded-event.ts";
import type { HistoryAnswer } from "../src/servers/http/history-answer.ts";
import type { DatabaseList, KeyList, KeyValue, MemoryUse } from "../src/servers/http/key-answers.ts";

export type View = "cluster" | "load" | "activity" | "keys" | "memory";

/** An edit of the shown key that is not saved yet. */
export interface Edit {
  /** The field, index or member; null for a string. */
  readonly member: string | null;
  /** The text that the edit began with. */
  readonly text: string;
  readonly isSaving: boolean;
  readonly failure: string | null;
}

/** Waits for a yes or no, or shows the end of an order. */
export interface Question {
  readonly title: string;
  readonly text: string;
  /** What the order would cost, or why that is unknown. */
  readonly warning?: string | null;
  /** What the button says that gives the order. */
  readonly yes: string;
  readonly order: () => Promise<unknown>;
}

/** The response of `GET /admin/reshard`. `mayChange`: the user has the right to reshard. */
export type ReshardAnswer = ReshardStatus & { readonly mayChange: boolean };

/** A change of the shards or of the replication factor that is chosen, but not started. */
export interface ReshardDraft {
  readonly target: ReshardTarget;
  /** null during the dry run; a string: why it failed. */
  readonly plan: ReshardPlan | string | null;
}

export interface Picture {
  readonly view: View;
  readonly status: ClusterStatus | null;
  readonly rebalance: RebalanceStatus | null;
  readonly reshard: ReshardAnswer | null;
  readonly reshardDraft: ReshardDraft | null;
  /** Of the whole fleet. */
  readonly fleet: HistoryAnswer | null;
  /** The member whose load is shown; null: that of the fleet. */
  readonly loadOf: string | null;
  /** Its last hour. */
  readonly load: HistoryAnswer | null;
  /** null until the node has sent them. */
  readonly events: RecentEvents | null;
  /** Whether elections, moves and changes of readiness are listed too. */
  readonly showsRoutine: boolean;
  /** The node does not answer. */
  readonly isLost: boolean;
  /** A reachable member, which is only offered because the page has an edit that is not saved. */
  readonly successor: string | null;
  /** Why the node does not tell its status; null: it does. */
  readonly refused: string | null;
  /** The node that was lost before this one took its place. */
  readonly before: string | null;
  /** A member that is looked at closely. */
  readonly member: string | null;
  /** A machine whose shards stand out. */
  readonly pointedAt: string | null;
  readonly shard: number;
  readonly question: Question | null;
  /** How the last order went, for people. */
  readonly notice: { readonly text: string; readonly isFailure: boolean } | null;
  readonly database: number;
  readonly databases: DatabaseList;
  readonly match: string;
  /** Whether `*` and `?` in {@link match} are plain text. */
  readonly isLiteral: boolean;
  readonly keys: KeyList | null;
  readonly key: KeyValue | null;
  /** The cursors that led from the first page of a collection to the shown one. */
  readonly pages: readonly string[];
  readonly edit: Edit | null;
  /** Why keys cannot be shown. */
  readonly keysRefused: string | null;
  readonly isSearching: boolean;
  /** null until it is loaded. A string says why that report is missing. */
  readonly activity: {
    readonly clients: ClientList | string;
    readonly hotKeys: HotKeyList | string;
    readonly locks: LockList | string;
  } | null;
  readonly memoryPrefix: string;
  /** null while it is measured; a string: why it cannot be. */
  readonly memory: MemoryUse | string | null;
}

const BEGINNING: Picture = {
  view: "cluster",
  status: null,
  rebalance: null,
  reshard: null,
  reshardDraft: null,
  fleet: null,
  loadOf: null,
  load: null,
  events: null,
  showsRoutine: false,
  isLost: false,
  successor: null,
  refused: null,
  before: null,
  member: null,
  pointedAt: null,
  shard: 0,
  question: null,
  notice: null,
  database: 0,
  databases: [],
  match: "",
  isLiteral: false,
  keys: null,
  key: null,
  pages: [],
  edit: null,
  keysRefused: null,
  isSearching: false,
  activity: null,
  memoryPrefix: "",
  memory: null,
};

let current = BEGINNING;
let onChange: (picture: Picture) => void = () => {};
let isDue = false;

export function picture(): Picture {
  return current;
}

/** Whether the user may give orders to the cluster, such as a drain. */
export function mayManage({ reshard }: Picture): boolean {
  return reshard?.mayChange === true;
}

/** Draws soon, once for all changes until then. */
export function change(changes: Partial<Picture>): void {
  current = { ...current, ...changes };
  if (isDue) return;
  isDue = true;
  // Not by the next frame: a page in the background has none, and is looked at again.
  setTimeout(() => {
    isDue = false;
    onChange(current);
  });
}

export function drawWith(listener: (picture: Picture) => void): void {
  onChange = listener;
}
