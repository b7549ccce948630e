/** The clients, hottest keys and locks of the whole cluster. A response names only keys and locks that its user may read. */

import type {
  ActivityApi,
  ClientList,
  Coverage,
  HotKeyList,
  HotName,
  LockClaim,
  LockList,
  LockOwner,
} from "../../../requests/traffic/activity.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { badRequest } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import { order } from "./admin-routes.ts";

const LIMIT_DEFAULT = 20;
const LIMIT_MAX = 1_000;

export function activityRoutes({ admin }: HttpServices): readonly Route[] {
  const route = (
    path: string,
    right: Route["right"],
    list: (activity: ActivityApi, request: HttpRequest, limit: number) => Promise<object>,
  ): Route => ({
    method: "GET",
    path,
    right,
    run: async (request) => ({ body: await list(admin.activity, request, limitIn(request)) }),
  });
  const unpause = order("/clients/unpause", async () => {
    await admin.clients.unpause();
    return { paused: false };
  });
  return [
    route("/clients", "client|list", listClients),
    { ...unpause, right: "client|unpause" },
    route("/hotkeys", "crema|status", listHotKeys),
    route("/locks", "crema|status", listLocks),
  ];
}

async function listClients(
  activity: ActivityApi,
  { caller }: HttpRequest,
  limit: number,
): Promise<ClientList> {
  const { clients, silent, isTruncated } = await activity.clients(caller.userName);
  return {
    clients: clients.slice(0, limit).map(decodeClient),
    silent,
    isTruncated: isTruncated || clients.length > limit,
  };
}

async function listHotKeys(activity: ActivityApi, request: HttpRequest, limit: number): Promise<HotKeyList> {
  const { caller } = request;
  const prefix = prefixIn(request);
  const all = await activity.hotKeys();
  const isWanted = ({ name, database }: HotName): boolean =>
    name.startsWith(prefix) && (database === 0 || caller.may(`select|${database}`, ""));
  const keys = all.keys.filter((key) => isWanted(key) && caller.mayRead(key.name));
  const prefixes = all.prefixes.filter((each) => isWanted(each) && caller.mayReadPrefix(each.name));
  return {
    keys: keys.slice(0, limit).map(decodeName),
    prefixes: prefixes.slice(0, limit).map(decodeName),
    silent: all.silent,
    isTruncated: Math.max(keys.length, prefixes.length) > limit,
    ...restriction(request, prefix),
  };
}

async function listLocks(activity: ActivityApi, request: HttpRequest, limit: number): Promise<LockList> {
  const { caller } = request;
  const all = await activity.locks(prefixIn(request));
  // Locks, semaphores and elections called N count as the key `lock:N`, as they do for the clients that take them.
  const locks = all.locks.filter(
    ({ name, kind }) =>
      caller.mayRead(`lock:${name}`) ||
      (kind === "lock" && caller.mayRead(`lock:${name.replace(/^election:/, "")}`)),
  );
  const hidden = caller.may("client|list", "") ? {} : { user: null, address: "" };
  const shown = (claim: LockClaim): LockClaim => ({
    ...claim,
    owner: claim.owner && { ...decodeClient(claim.owner), ...hidden },
  });
  return {
    ...all,
    locks: locks.slice(0, limit).map((lock) => ({
      ...decodeName(lock),
      holders: lock.holders.map(shown),
      waiters: lock.waiters.map(shown),
    })),
    isTruncated: all.isTruncated || locks.length > limit,
    ...restriction(request, `lock:${prefixIn(request)}`),
  };
}

/** The flag depends on the user's rules alone, so it does not tell whether hidden entries exist. */
function restriction({ caller }: HttpRequest, prefix: string): Pick<Coverage, "isRestricted"> {
  return caller.mayReadPrefix(prefix) ? {} : { isRestricted: true };
}

function decodeName<Named extends { readonly name: string }>(named: Named): Named {
  return { ...named, name: textFromBinary(named.name) };
}

function decodeClient<Client extends LockOwner>(client: Client): Client {
  return { ...decodeName(client), user: client.user && textFromBinary(client.user) };
}

function prefixIn(request: HttpRequest): string {
  return binaryFromText(request.query("prefix") ?? "");
}

function limitIn(request: HttpRequest): number {
  const text = request.query("limit") ?? String(LIMIT_DEFAULT);
  if (/^[1-9]\d*$/.test(text) && Number(text) <= LIMIT_MAX) return Number(text);
  throw badRequest(`limit must be an integer from 1 to ${LIMIT_MAX}`);
}
