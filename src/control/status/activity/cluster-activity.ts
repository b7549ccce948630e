/** Asks all members for their clients, hot keys or locks, and merges the reports. It needs no majority, so it also works during an outage. */

import { askMembers } from "../../../fleet/member/ask-members.ts";
import { type Member, otherMembers } from "../../../fleet/member/member.ts";
import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import type { BootNonce } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import { type CallSpec, defineQuery } from "../../../network/transport/call.ts";
import type {
  ActiveLock,
  ActivityApi,
  ClientList,
  HotKeyList,
  HotName,
  LockClaim,
  LockList,
  LockOwner,
} from "../../../requests/traffic/activity.ts";
import { type KeyRates, sumOfUses } from "../../../requests/traffic/hot-keys.ts";
import {
  busiestFirst,
  type ClientsReport,
  type LocksReport,
  type MemberActivity,
} from "./member-activity.ts";

const reportCall = <Report>(name: string): CallSpec<string, Report> =>
  defineQuery(name, {
    request: wire.string,
    response: wire.unchecked<Report>(),
  });
const CLIENTS = reportCall<ClientsReport>("node.active-clients");
const HOT_KEYS = reportCall<KeyRates>("node.hot-keys");
const LOCKS = reportCall<LocksReport>("node.locks");

export class ClusterActivity implements ActivityApi {
  readonly #node: Member;
  readonly #own: MemberActivity;

  constructor(node: Member, own: MemberActivity) {
    this.#node = node;
    this.#own = own;
    node.calls.handle(CLIENTS, (user) => own.clients(user));
    node.calls.handle(HOT_KEYS, () => own.keys());
    node.calls.handle(LOCKS, (prefix) => own.locks(prefix));
  }

  async clients(user: string): Promise<ClientList> {
    const { reports, silent } = await this.#gather(CLIENTS, user, this.#own.clients(user));
    const merged = new Map<string, ClientList["clients"][number]>();
    for (const [node, { clients }] of reports)
      for (const client of clients) {
        // A `CremaClient` and an HTTP caller can use several members.
        const key = `${client.kind} ${client.id || client.address} ${client.user}`;
        const { perSecond = 0, nodes = [] } = merged.get(key) ?? {};
        merged.set(key, { ...client, perSecond: perSecond + client.perSecond, nodes: [...nodes, node] });
      }
    const isTruncated = [...reports.values()].some((report) => report.isTruncated);
    return { clients: [...merged.values()].sort(busiestFirst), silent, isTruncated };
  }

  async hotKeys(): Promise<HotKeyList> {
    const { reports, silent } = await this.#gather(HOT_KEYS, "", this.#own.keys());
    const sum = (table: keyof KeyRates): readonly HotName[] =>
      sumOfUses([...reports.values()].map((rates) => rates[table])).map(
        ([name, readsPerSecond, writesPerSecond]) => ({
          name: keyOf(name),
          database: databaseOf(name),
          readsPerSecond,
          writesPerSecond,
        }),
      );
    return { keys: sum("keys"), prefixes: sum("prefixes"), silent, isTruncated: false };
  }

  async locks(prefix: string): Promise<LockList> {
    const { reports, silent } = await this.#gather(LOCKS, prefix, this.#own.locks(prefix));
    const all = [...reports.values()];
    const owners = new Map<BootNonce | null, LockOwner>();
    // A client counts as connected while any member has a connection to it.
    for (const [boot, owner] of all.flatMap((report) => report.owners))
      if (owner.isDisconnected !== true || !owners.has(boot)) owners.set(boot, owner);
    const resolve = (claim: LockClaim<BootNonce | null>): LockClaim => ({
      ...claim,
      owner: owners.get(claim.owner) ?? null,
    });
    // Two members can report one lock during a change of leaders or a merge.
    const locks = new Map<string, ActiveLock>();
    for (const lock of all.flatMap((report) => report.locks))
      locks.set(`${lock.kind} ${lock.name}`, {
        ...lock,
        holders: lock.holders.map(resolve),
        waiters: lock.waiters.map(resolve),
      });
    const reported = new Set(all.flatMap(({ groups }) => groups));
    return {
      locks: [...locks.values()].sort(
        (left, right) => right.waiterCount - left.waiterCount || (left.name < right.name ? -1 : 1),
      ),
      missingShards: shardsOf(this.#node.control.map).groups.filter((group) => !reported.has(group)).length,
      silent,
      isTruncated: all.some((report) => report.isTruncated),
    };
  }

  async #gather<Report>(spec: CallSpec<string, Report>, argument: string, own: Report) {
    const reports = new Map([[this.#node.nodeId, own], ...(await askMembers(this.#node, spec, argument))]);
    return { reports, silent: otherMembers(this.#node, ({ nodeId }) => !reports.has(nodeId)) };
  }
}
