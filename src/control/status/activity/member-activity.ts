/** Collects what one member reports of its clients and locks. It reads only local state, and every report has a bounded size. */

import type { Member } from "../../../fleet/member/member.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import type { BootNonce, GroupId } from "../../../foundation/base/ids.ts";
import { ShardMachine } from "../../../requests/replica/shard-machine.ts";
import type { ActiveClient, ActiveLock, LockClaim, LockOwner } from "../../../requests/traffic/activity.ts";
import type { KeyRates } from "../../../requests/traffic/hot-keys.ts";
import { RecentRate } from "../../../requests/traffic/recent-rate.ts";
import type { RequestMeter } from "../../../requests/traffic/request-meter.ts";
import type { ServedClientsApi } from "../../../servers/admin/member-clients-api.ts";
import { type ConnectedClients, ownerOf } from "../../../servers/client-access/connected-clients.ts";
import { parseTableName } from "../../../storage/shard/locks/lock-names.ts";
import type { LockQueue, Ticket } from "../../../storage/shard/locks/lock-queue.ts";
import { SHARED } from "../../../storage/shard/locks/lock-records.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";

const SAMPLE_MS = 1_000;
const ENTRIES_MAX = 1_000;
const CLIENT_NAME_BYTES_MAX = 128;
const LOCK_NAMES_BYTES_MAX = 512 * 1024;
/** A report names this many holders of a lock, and this many waiters. */
const CLAIMS_MAX = 10;

export interface ActiveMember extends Member {
  readonly meter: RequestMeter;
  readonly connectedClients: ConnectedClients;
  readonly clients: { served(): ServedClientsApi | null };
}

export interface ClientsReport {
  readonly clients: readonly ActiveClient[];
  readonly isTruncated: boolean;
}

export interface LocksReport {
  /** The groups that this member leads. Only their locks are reported. */
  readonly groups: readonly GroupId[];
  readonly locks: readonly ActiveLock<BootNonce | null>[];
  /** The processes that this member knows. A lock table names its owners only by their boot nonces. */
  readonly owners: readonly (readonly [BootNonce, LockOwner])[];
  readonly isTruncated: boolean;
}

export class MemberActivity {
  readonly #node: ActiveMember;
  readonly #embeddedRate: RecentRate;
  #embeddedRequests: number;

  constructor(node: ActiveMember) {
    this.#node = node;
    this.#embeddedRate = new RecentRate(node.clock.nowMs());
    this.#embeddedRequests = this.#countEmbedded();
    node.tasks.every(SAMPLE_MS, () => this.#sample());
  }

  /** Updates the rate of the embedding program, whose local reads are too fast to read a clock. */
  #sample(): void {
    const requests = this.#countEmbedded();
    this.#embeddedRate.add(requests - this.#embeddedRequests, this.#node.clock.nowMs());
    this.#embeddedRequests = requests;
  }

  clients(user: string): ClientsReport {
    const { clock, meter, connectedClients, clients } = this.#node;
    const nowMs = clock.nowMs();
    const redis = clients.served();
    this.#sample();
    const embedded = { ...this.#ownProgram(), perSecond: this.#embeddedRate.perSecond(nowMs) };
    const all = [
      ...(redis?.permits(user, "list") === true ? redis.activity() : []),
      ...[...connectedClients.all()].map((client) => ({
        ...ownerOf(client),
        perSecond: client.rate.perSecond(nowMs),
      })),
      ...meter.httpCallers.list(),
      ...(embedded.perSecond > 0 ? [embedded] : []),
    ].sort(busiestFirst);
    return {
      clients: all
        .slice(0, ENTRIES_MAX)
        .map((client) => ({ ...client, name: client.name.slice(0, CLIENT_NAME_BYTES_MAX) })),
      isTruncated: all.length > ENTRIES_MAX,
    };
  }

  keys(): KeyRates {
    return this.#node.meter.hotKeys.rates();
  }

  locks(prefix: string): LocksReport {
    const { boot, connectedClients } = this.#node;
    const groups: GroupId[] = [];
    const found: { lock: Readonly<LockQueue>; nowMs: number }[] = [];
    for (const { id, machine, isReadyLeader, machineClock } of this.#node.groups.groups()) {
      if (!isReadyLeader || !(machine instanceof ShardMachine)) continue;
      groups.push(id);
      const nowMs = machineClock.nowMs();
      for (const lock of machine.cache.locks.queues())
        if (parseTableName(lock.name).name.startsWith(prefix)) found.push({ lock, nowMs });
    }
    found.sort((left, right) => right.lock.waiters.length - left.lock.waiters.length);
    const locks: ActiveLock<BootNonce | null>[] = [];
    let nameBytes = 0;
    for (const { lock, nowMs } of found) {
      nameBytes += lock.name.length;
      if (locks.length === ENTRIES_MAX || nameBytes > LOCK_NAMES_BYTES_MAX) break;
      locks.push({
        ...parseTableName(lock.name),
        holderCount: lock.holders.size,
        waiterCount: lock.waiters.length,
        holders: firstClaims(lock.holders, nowMs),
        waiters: firstClaims(lock.waiters, nowMs),
      });
    }
    return {
      groups,
      locks,
      owners: [[boot, this.#ownProgram()], ...connectedClients.owners()],
      isTruncated: locks.length < found.length,
    };
  }

  #countEmbedded(): number {
    const { reads, writes } = this.#node.meter.counts.embedded;
    return reads.total + writes.total;
  }

  #ownProgram(): LockOwner {
    const { nodeId, options, gossip } = this.#node;
    const self = gossip.member(nodeId);
    const address = self == null ? "" : formatAddress(self.address);
    return { kind: "embedded", id: nodeId, name: binaryFromText(options.name), user: null, address };
  }
}

export function busiestFirst(left: ActiveClient, right: ActiveClient): number {
  return right.perSecond - left.perSecond;
}

function firstClaims(tickets: Iterable<Ticket>, nowMs: number): readonly LockClaim<BootNonce | null>[] {
  const claims: LockClaim<BootNonce | null>[] = [];
  for (const { owner, permits, state, token, atMs } of tickets) {
    if (claims.length === CLAIMS_MAX) break;
    const ms = Math.max(0, Math.round(state === "waiting" ? nowMs - atMs : atMs - nowMs));
    claims.push({ owner, isShared: permits === SHARED, token, ms });
  }
  return claims;
}
