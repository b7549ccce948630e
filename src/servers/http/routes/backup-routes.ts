/**
 * Backup and restore by HTTP: what there is, one consistent cut as a stream, and one block of entries put back.
 * What the bytes mean is in `backup/format/backup-codec.ts`; `crema backup` and `crema restore` are the clients.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { allShards } from "../../../execution/commands/shared/scatter-gather.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ClusterId } from "../../../foundation/base/ids.ts";
import { versionFloor } from "../../../foundation/base/version-floor.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { askEveryShard } from "../../../requests/contracts/every-shard.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import {
  BACKUP_FRAME_BYTES_MAX,
  type BackupBlock,
  decodeBackupEntries,
  decodeBackupFrame,
} from "../../../streams/backup/format/backup-codec.ts";
import { decodeBackupLibraries } from "../../../streams/backup/format/backup-libraries.ts";
import {
  type RestoreTarget,
  ShardFull,
  writeKeys,
  writeLibraries,
} from "../../../streams/backup/restore/restore-writer.ts";
import type { Caller } from "../caller.ts";
import { badRequest, HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import { ResponseSink } from "../response-sink.ts";

/** Blocks being put back at once by one node; each is held in memory meanwhile. */
export const RESTORE_BLOCKS_MAX = 16;
const NO_KEYS = Object.freeze({ written: 0, skipped: 0, expired: 0 });

export function backupRoutes(services: HttpServices): readonly Route[] {
  const { shardApi, admin } = services;
  return [
    {
      method: "GET",
      path: "/backup",
      // A restore looks first whether anything is there.
      right: ["crema|backup", "crema|restore"],
      run: async ({ caller }) => ({
        body: {
          clusterId: admin.clusterId,
          shardCount: shardApi.shardMap.layout.foundingShards ?? shardApi.shardMap.count,
          ...(await contents(services)),
          cut: cutRights(caller),
        },
      }),
    },
    {
      method: "GET",
      path: "/backup/cut",
      right: "crema|backup",
      streams: true,
      async run({ caller, response }) {
        caller.guard(
          response,
          () => caller.check("crema|backup", ""),
          () => response.destroy(),
        );
        const sink = new ResponseSink(response);
        sink.end(
          await admin.backups.sendCut(
            cutRights(caller).readsSettings ? ["user", "config", "placement"] : ["placement"],
            sink,
          ),
        );
        return null;
      },
    },
    {
      method: "POST",
      path: "/backup/now",
      right: "crema|backup",
      takes: "application/json",
      async run(request) {
        const takeOver = request.query("takeOver") ?? "false";
        if (takeOver !== "true" && takeOver !== "false") throw badRequest("takeOver must be true or false");
        if (takeOver === "true") request.caller.check("crema|manage", "");
        await admin.backups.writeFull(takeOver === "true");
        return { body: { clusterId: admin.clusterId } };
      },
    },
    {
      method: "POST",
      path: "/backup/entries",
      right: "crema|restore",
      takes: "application/octet-stream",
      bodyBytesMax: BACKUP_FRAME_BYTES_MAX,
      run: restoringSome(services),
    },
    {
      method: "POST",
      path: "/backup/counters",
      right: "crema|restore",
      takes: "application/json",
      async run(request) {
        await raiseCounters(services, request);
        return { body: { raised: true } };
      },
    },
    {
      method: "GET",
      path: "/backup/capacity",
      right: "crema|restore",
      run: async () => ({ body: await admin.restores.capacity() }),
    },
    {
      method: "POST",
      path: "/backup/partial",
      right: "crema|manage",
      takes: "application/json",
      run: async () => ({ body: { accepted: await admin.restores.acceptPartial() } }),
    },
  ];
}

/** Users include password hashes, and restoring them grants rights, so both need the rights of the ACL commands. */
function cutRights(caller: Caller): { readsSettings: boolean; writesSettings: boolean } {
  return {
    readsSettings: caller.may("acl|list", "") && caller.may("config|get", ""),
    writesSettings: caller.may("acl|setuser", "") && caller.may("config|set", ""),
  };
}

/** Restores a block of eventual keyspaces, or of users and settings. */
async function restoreExtra(
  services: HttpServices,
  request: HttpRequest,
  { extra, packed }: BackupBlock,
  { overwrites }: RestoreTarget,
): Promise<object> {
  const { backups } = services.admin;
  const { caller } = request;
  try {
    if (extra === "eventual") return { ...NO_KEYS, eventual: await backups.restoreEventual(packed) };
    caller.check("acl|setuser", "");
    caller.check("config|set", "");
    const keptUser = request.query("ownUser") === "replace" ? null : caller.userName;
    const options = { overwrites, keptUser };
    return {
      ...NO_KEYS,
      shared: await backups.restoreSettings(packed, options, `over HTTP from ${request.sender}`),
    };
  } catch (error) {
    if (error instanceof WireError) throw badRequest(`the backup block is damaged: ${error.message}`);
    throw error instanceof RangeError ? badRequest(textFromBinary(error.message)) : error;
  }
}

function restoringSome(services: HttpServices): Route["run"] {
  const { admin } = services;
  let restoring = 0;
  return async (request) => {
    checkCluster(request, admin.clusterId);
    const target = targetOf(request, services);
    const elapsedMs = naturalOf("elapsedMs", request.query("elapsedMs") ?? "0");
    const block = blockIn(request.body);
    const sources = block.holdsLibraries ? checked(() => decodeBackupLibraries(block)) : null;
    const entries =
      sources === null && block.extra === undefined ? checked(() => decodeBackupEntries(block)) : [];
    if (restoring >= RESTORE_BLOCKS_MAX) {
      const message = `this node is already restoring ${restoring} blocks`;
      throw new CremaError("CREMA_BUSY", message, { retryable: true, retryAfterMs: 1_000 });
    }
    restoring++;
    try {
      if (block.extra !== undefined) return { body: await restoreExtra(services, request, block, target) };
      if (sources !== null) return { body: { ...NO_KEYS, libraries: await writeLibraries(target, sources) } };
      return { body: await writeKeys(target, entries, elapsedMs) };
    } catch (error) {
      throw error instanceof ShardFull ? new HttpFailure(507, "CLUSTER_FULL", error.message) : error;
    } finally {
      restoring--;
    }
  };
}

/** Lets versions and fencing tokens continue above those of a backup, in every shard. */
async function raiseCounters(
  { shardApi, admin, requestTimeoutMs }: HttpServices,
  request: HttpRequest,
): Promise<void> {
  checkCluster(request, admin.clusterId);
  const revision = naturalOf("revision", request.query("revision") ?? "");
  const wallMs = naturalOf("takenAtMs", request.query("takenAtMs") ?? "");
  const command = {
    type: "raise-counters",
    revision: versionFloor(revision, shardApi.wallMs() - wallMs),
    wallMs,
  } as const;
  await Promise.all(
    allShards(shardApi).map((shard) =>
      promisedReply((sink) => shardApi.write(shard, command, requestTimeoutMs, sink)),
    ),
  );
}

function naturalOf(name: string, text: string): number {
  if (/^[0-9]+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw badRequest(`${name} must be an integer >= 0`);
}

/** Keys, and bytes of keys and values, of the whole cluster; linearizable per shard. */
async function contents({
  shardApi,
  requestTimeoutMs,
}: HttpServices): Promise<{ keys: number; bytes: number }> {
  const replies = await askEveryShard(shardApi, (shard) =>
    promisedReply((sink) =>
      shardApi.read(shard, { type: "stats" }, "linearizable", requestTimeoutMs, sink, "backup"),
    ),
  );
  let [keys, bytes] = [0, 0];
  for (const reply of replies) {
    const [shardKeys, shardBytes] = replyArray(reply);
    keys += Number(shardKeys);
    bytes += Number(shardBytes);
  }
  return { keys, bytes };
}

/**
 * A restore names the cluster it began with. A node that was started again in the middle may have founded another one at
 * the same address: half of the keys would be there, and the restore would call itself done.
 */
function checkCluster(request: HttpRequest, clusterId: ClusterId | null): void {
  const cluster = request.query("cluster");
  if (cluster === undefined || cluster === clusterId) return;
  const message = `the restore started in cluster ${cluster}, but this node belongs to ${clusterId ?? "none"}`;
  throw new CremaError("CREMA_CLUSTER_MISMATCH", message);
}

/** Ordinary requests, since the cluster serves clients meanwhile. */
function targetOf(request: HttpRequest, { shardApi, requestTimeoutMs }: HttpServices): RestoreTarget {
  const existing = request.query("existing") ?? "skip";
  if (existing !== "skip" && existing !== "overwrite") throw badRequest("existing must be skip or overwrite");
  return {
    overwrites: existing === "overwrite",
    shardOf: (key) => shardApi.shardOf(key),
    write: (shard, op, sink) => shardApi.write(shard, op, requestTimeoutMs, sink),
    writeAll(command, sink) {
      const steps = allShards(shardApi).map((shard) => ({ shard, command, query: null }));
      promisedReply((all) => shardApi.transact(steps, [], requestTimeoutMs, all)).then(
        (replies) => sink.reply(replyArray(replies)[0] ?? null),
        (error: CremaError) => sink.fail(error),
      );
    },
    nowMs: () => performance.now(),
    sleep,
  };
}

function blockIn(body: Buffer): BackupBlock {
  const frame = checked(() => decodeBackupFrame(body));
  if (frame.type === "block") return frame;
  throw badRequest("the body must be a backup block");
}

function checked<Result>(decode: () => Result): Result {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw badRequest(`the backup block is damaged: ${error.message}`);
  }
}
