/** How `SENTINEL` describes the primary, a replica and a sentinel: Redis' fields in Redis' order, because typed clients require all of them. */
import type { KnownSentinel, SentinelView } from "../../admin/sentinel-api.ts";

export interface SentinelState {
  readonly name: string;
  readonly view: SentinelView;
}

type Fields = Readonly<Record<string, string | number>>;

/** A node that has been unready for this long withdraws. */
const DOWN_AFTER_MS = 3_000;

/** These libraries use a listed replica without asking it for its `ROLE`. Others, such as Predis, refuse one that says it is a master. */
const ACCEPTS_ANY_ROLE = /^(?:ioredis|iovalkey|node-redis|redis-py|valkey-py|go-redis|lettuce)/i;

/** Whether the other members are presented as replicas to a client of `library`. If not, it reads from its primary. */
export function seesReplicas(library: string): boolean {
  return ACCEPTS_ANY_ROLE.test(library);
}

/** Redis' ids have 40 digits. */
export function sentinelId(id: string): string {
  return id.padEnd(40, "0");
}

export function quorumOf({ view }: SentinelState): number {
  return Math.floor(view.known.length / 2) + 1;
}

/** A named primary is never flagged as down: a sentinel in a minority names members that only its clients may reach. */
export function primaryFields(state: SentinelState, node: KnownSentinel, library: string): readonly string[] {
  const others = state.view.known.length - 1;
  return instanceFields(state.name, "master", node, false, {
    // Each sentinel decides alone: there are no elections, and so no epochs.
    "config-epoch": 0,
    "num-slaves": seesReplicas(library) ? others : 0,
    "num-other-sentinels": others,
    quorum: quorumOf(state),
    "failover-timeout": 180_000,
    "parallel-syncs": 1,
  });
}

/** A member is usable as a replica while it could be named as the primary. Its reads are linearizable, so it has no lag. */
export function replicaFields(
  state: SentinelState,
  node: KnownSentinel,
  primary: KnownSentinel,
): readonly string[] {
  const isDown = !state.view.primaries.some(({ id }) => id === node.id);
  return instanceFields(`${node.host}:${node.respPort}`, "slave", node, isDown, {
    "master-link-down-time": 0,
    "master-link-status": "ok",
    "master-host": primary.host,
    "master-port": primary.respPort,
    "slave-priority": 100,
    "slave-repl-offset": 0,
    "replica-announced": 1,
  });
}

export function sentinelFields(node: KnownSentinel): readonly string[] {
  const own = { "last-hello-message": node.silentMs, "voted-leader": "?", "voted-leader-epoch": 0 };
  return instanceFields(sentinelId(node.id), "sentinel", node, node.isDown, own);
}

function instanceFields(
  name: string,
  role: string,
  node: KnownSentinel,
  isDown: boolean,
  ofRole: Fields,
): readonly string[] {
  const { silentMs } = node;
  const isSentinel = role === "sentinel";
  const fields: Fields = {
    name,
    ip: node.host,
    port: isSentinel ? node.sentinelPort : node.respPort,
    runid: isSentinel ? name : node.runId || sentinelId(node.id),
    flags: isDown ? `s_down,${role},disconnected` : role,
    "link-pending-commands": 0,
    "link-refcount": 1,
    "last-ping-sent": silentMs,
    "last-ok-ping-reply": silentMs,
    "last-ping-reply": silentMs,
    ...(isDown ? { "s-down-time": silentMs } : {}),
    "down-after-milliseconds": DOWN_AFTER_MS,
    ...(isSentinel ? {} : { "info-refresh": silentMs, "role-reported": role, "role-reported-time": 0 }),
    ...ofRole,
  };
  return Object.entries(fields).flat().map(String);
}
