import { type Address, parseAddress } from "../../../foundation/base/address.ts";
import { isHex64, type NodeId, nodeId, SHARDS_MAX, shardId } from "../../../foundation/base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../../foundation/base/limits.ts";
import type { SkipOrder } from "../../../requests/contracts/quarantine.ts";
import type { ReshardTarget } from "../../admin/reshard-api.ts";
import { EVENT_STREAMS_MAX } from "../event-streams.ts";
import { badRequest, HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";

/** Bytes of an order. */
const BODY_BYTES_MAX = 64 * 1024;
const SEEDS_MAX = 1_000;
/** Longest wait of one request for a change to complete. Repeating the request waits again. */
const RESHARD_WAIT_MS = 60_000;

/** What an order says; empty when it has no body. */
type Order = Readonly<Record<string, unknown>>;

export function adminRoutes({ admin }: HttpServices): readonly Route[] {
  return [
    order("/admin/join", async (given, by) => {
      const seeds = seedsIn(given);
      await admin.join(seeds, isForced(given), by);
      return { joined: true, seeds: seeds.length };
    }),
    {
      method: "GET",
      path: "/admin/leave",
      right: "crema|status",
      async run(request) {
        const node = nodeIn({ nodeId: request.query("nodeId") }) ?? admin.nodeId;
        return { body: { cost: await admin.leaveCost(node) } };
      },
    },
    order("/admin/leave", async (given, by) => {
      const node = nodeIn(given);
      await admin.leave(node, isForced(given), by);
      return { left: true, nodeId: node ?? admin.nodeId };
    }),
    {
      method: "GET",
      path: "/admin/recover",
      right: "crema|status",
      run: async () => ({ body: await admin.recoveryPlan() }),
    },
    order("/admin/recover", (given, by) => admin.recover(lostIn(given), by)),
    order("/admin/recover/acknowledge", async (_given, by) => ({
      acknowledged: await admin.acknowledgeDiscarded(by),
    })),
    // The plan names keys, so reading it takes the same right as carrying it out.
    {
      method: "GET",
      path: "/admin/skip",
      right: "crema|manage",
      run: async () => ({ body: { skips: await admin.skipPlan() } }),
    },
    order("/admin/skip", (given, by) => admin.skipEntry(skipIn(given), by)),
    order("/admin/check-replicas", ({ id = null, ...others }, by) => {
      if ((id !== null && typeof id !== "string") || Object.keys(others).length > 0)
        throw badRequest("the body must be empty, or have only the id that an earlier request returned");
      return admin.checkReplicas(id, by);
    }),
    {
      method: "GET",
      path: "/admin/upgrade",
      right: "crema|status",
      run: async () => ({ body: await admin.upgradePlan() }),
    },
    order("/admin/upgrade", (_given, by) => admin.upgrade(by)),
    {
      method: "GET",
      path: "/admin/reshard",
      right: "crema|status",
      run: async ({ caller }) => ({
        body: { ...(await admin.reshardStatus()), mayChange: caller.may("crema|manage", "") },
      }),
    },
    order("/admin/reshard", ({ dryRun = false, wait = true, ...given }, by) => {
      if (typeof dryRun !== "boolean" || typeof wait !== "boolean")
        throw badRequest("dryRun and wait must be true or false");
      const target = targetIn(given);
      return dryRun
        ? admin.reshardPlan(target)
        : admin.reshard(target, { wait, timeoutMs: RESHARD_WAIT_MS }, by);
    }),
    ...[true, false].map((paused) =>
      order(`/admin/reshard/${paused ? "pause" : "resume"}`, async (_given, by) => {
        await admin.setSplitPaused(paused, by);
        return { paused };
      }),
    ),
  ];
}

/** A route that takes an order as a JSON object and answers how it was carried out. `by`: who gave it, for the log. */
export function order(path: string, carryOut: (given: Order, by: string) => Promise<unknown>): Route {
  return {
    method: "POST",
    path,
    takes: "application/json",
    right: "crema|manage",
    bodyBytesMax: BODY_BYTES_MAX,
    run: async (request) => ({ body: await carryOut(orderIn(request), `over HTTP from ${request.sender}`) }),
  };
}

function orderIn({ body }: HttpRequest): Order {
  const parsed = parseJson(body.length === 0 ? "{}" : body.toString("utf8"));
  if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) {
    throw badRequest("the body must be a JSON object");
  }
  return parsed as Order;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw badRequest(`the body is not JSON: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Named one by one: whoever orders it has read the plan. */
function lostIn({ lost }: Order): readonly NodeId[] {
  if (!Array.isArray(lost))
    throw badRequest("lost must be the list of node ids returned by GET /admin/recover");
  return lost.map((node: unknown) => {
    if (typeof node === "string" && isHex64(node)) return nodeId(node);
    throw badRequest(`not a node id: ${JSON.stringify(node)}`);
  });
}

function skipIn({ shard, index, step }: Order): SkipOrder {
  if (isInteger(shard) && shard >= 0 && shard < SHARDS_MAX && isInteger(index) && isInteger(step))
    return { shard: shardId(shard), index, step };
  throw badRequest("shard, index and step must be the integers returned by GET /admin/skip");
}

/** Unknown fields are refused: a misspelled `dryRun` must not start a change. */
function targetIn({ shards, replicationFactor, ...others }: Order): ReshardTarget {
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw badRequest(`unknown field ${JSON.stringify(unknown)}`);
  if (shards === undefined && replicationFactor === undefined)
    throw badRequest("the body must have shards, replicationFactor or both");
  const field = (name: keyof ReshardTarget, value: unknown, most: number): ReshardTarget => {
    if (value === undefined) return {};
    if (isInteger(value) && value >= 1 && value <= most) return { [name]: value };
    throw badRequest(`${name} must be an integer from 1 to ${most}`);
  };
  return {
    ...(shards === "auto" ? { shards } : field("shards", shards, SHARDS_MAX)),
    ...field("replicationFactor", replicationFactor, REPLICATION_FACTOR_MAX),
  };
}

function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

function seedsIn({ seeds }: Order): readonly Address[] {
  if (!Array.isArray(seeds) || seeds.length === 0 || seeds.length > SEEDS_MAX) {
    throw badRequest(`seeds must be a list of 1 .. ${SEEDS_MAX} addresses, such as ["10.0.0.5:7946"]`);
  }
  return seeds.map((seed: unknown) => {
    const address = typeof seed === "string" ? parseAddress(seed) : null;
    if (address === null) throw badRequest(`not an address of the form host:port: ${JSON.stringify(seed)}`);
    return address;
  });
}

function isForced({ force = false }: Order): boolean {
  if (typeof force === "boolean") return force;
  throw badRequest("force must be true or false");
}

function nodeIn({ nodeId: wanted }: Order): NodeId | null {
  if (wanted === undefined || wanted === null) return null;
  if (typeof wanted === "string" && isHex64(wanted)) return nodeId(wanted);
  throw badRequest("nodeId must be 16 hexadecimal digits, or omitted for this node");
}

/**
 * Moving replicas for the sake of balance: how far it is, and stopping it for a while.
 */
export function rebalanceRoutes({ admin }: HttpServices): readonly Route[] {
  const pausing = (path: string, paused: boolean): Route =>
    order(path, async (_given, by) => {
      await admin.setRebalancePaused(paused, by);
      return { paused };
    });
  return [
    {
      method: "GET",
      path: "/rebalance",
      right: "crema|status",
      run: async () => ({ body: await admin.rebalanceStatus() }),
    },
    pausing("/rebalance/pause", true),
    pausing("/rebalance/resume", false),
  ];
}

/**
 * What `crema debug` collects beside status and figures.
 */
export function debugRoutes({ admin, processFacts }: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/debug",
      right: "crema|status",
      run: async () => ({ body: { nodeId: admin.nodeId, ...(await processFacts()) } }),
    },
  ];
}

/**
 * The route of the event streams.
 */
export function eventRoutes({ events }: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/events",
      right: "crema|status",
      streams: true,
      run({ response, caller }) {
        if (events.size >= EVENT_STREAMS_MAX) {
          const message = `too many open event streams (limit ${EVENT_STREAMS_MAX})`;
          throw new HttpFailure(503, "TOO_MANY_STREAMS", message);
        }
        events.add(response, () => caller.mayKnow);
        return null;
      },
    },
  ];
}
