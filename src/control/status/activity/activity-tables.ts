/** Formats the reports of `traffic/activity.ts` as tables of text, which the command line and the dashboard both show. */
// @public
import type {
  ClientList,
  Coverage,
  HotKeyList,
  HotName,
  LockClaim,
  LockList,
} from "../../../requests/traffic/activity.ts";
import type { NodeLabels } from "../node-labels.ts";

export interface ActivityTable {
  readonly caption: string;
  readonly titles: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** The tables of one report, and notes that say where they are incomplete. */
export interface ActivityTables {
  readonly tables: readonly ActivityTable[];
  readonly notes: readonly string[];
}

type Labels = Pick<NodeLabels, "of">;

export function clientTables(list: ClientList, labels: Labels): ActivityTables {
  const rows = list.clients.map(({ kind, id, name, user, address, perSecond, nodes }) => [
    kind,
    address,
    user ?? "-",
    rounded(perSecond),
    nodes.length > 1 ? `${nodes.length} nodes` : labels.of(nodes[0] ?? ""),
    id || "-",
    name || "-",
  ]);
  const titles = ["Kind", "Address", "User", "Requests/s", "Node", "Id", "Name"];
  return { tables: [{ caption: "Clients", titles, rows }], notes: coverageNotes(list, labels) };
}

export function hotKeyTables(list: HotKeyList, labels: Labels): ActivityTables {
  const table = (caption: string, title: string, names: readonly HotName[]): ActivityTable => ({
    caption,
    titles: [title, "Database", "Reads/s", "Writes/s"],
    rows: names.map(({ name, database, readsPerSecond, writesPerSecond }) => [
      name,
      String(database),
      rounded(readsPerSecond),
      rounded(writesPerSecond),
    ]),
  });
  return {
    tables: [table("Hottest keys", "Key", list.keys), table("Hottest prefixes", "Prefix", list.prefixes)],
    notes: [
      "Rates are estimated from a sample of the last 10 to 20 seconds.",
      ...coverageNotes(list, labels),
    ],
  };
}

export function lockTables(list: LockList, labels: Labels): ActivityTables {
  const rows = list.locks.flatMap(({ name, kind, holders, waiters, holderCount, waiterCount }) => {
    const title = kind === "lock" ? name : `${name} (${kind})`;
    const rowsOf = (state: string, claims: readonly LockClaim[], count: number) => [
      ...claims.map(({ owner, isShared, token, ms }) => [
        title,
        isShared ? `${state} (read)` : state,
        owner === null
          ? "not connected"
          : `${owner.kind} ${owner.name || owner.id}${owner.isDisconnected === true ? " (not connected)" : ""}`,
        owner?.address || "-",
        owner?.user ?? "-",
        token === 0 ? "-" : String(token),
        `${token === 0 ? "waiting for" : "lease ends in"} ${rounded(ms / 1_000)} s`,
      ]),
      ...(count > claims.length ? [[title, state, `${count - claims.length} more`, "", "", "", ""]] : []),
    ];
    return [...rowsOf("holds", holders, holderCount), ...rowsOf("waits", waiters, waiterCount)];
  });
  const titles = ["Lock", "State", "Owner", "Address", "User", "Token", "Time"];
  const missing =
    list.missingShards === 0
      ? []
      : [`No leader has reported the locks of ${list.missingShards} of the shards.`];
  return {
    tables: [{ caption: "Locks", titles, rows }],
    notes: [...missing, ...coverageNotes(list, labels)],
  };
}

function coverageNotes({ silent, isTruncated, isRestricted }: Coverage, labels: Labels): readonly string[] {
  return [
    ...(silent.length === 0 ? [] : [`No report from ${silent.map((node) => labels.of(node)).join(", ")}.`]),
    ...(isTruncated ? ["Less active entries are not shown."] : []),
    ...(isRestricted ? ["Entries whose keys your user may not read are hidden."] : []),
  ];
}

function rounded(value: number): string {
  return value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 1 : 0 });
}
