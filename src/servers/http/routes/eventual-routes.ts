/** Eventual keyspaces by HTTP: their values under `/eventual/<keyspace>/<key>`, and what operators do with them. */
import { Buffer } from "node:buffer";
import { CremaError } from "../../../foundation/base/errors.ts";
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { KeyspaceApi } from "../../../library/eventual-api/keyspace-api.ts";
import { Keyspaces } from "../../../library/eventual-api/keyspaces.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import { badRequest, HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import { order } from "./admin-routes.ts";

export function eventualRoutes(services: HttpServices): readonly Route[] {
  const apiOf = (): KeyspaceApi => {
    if (services.keyspaces !== null) return services.keyspaces;
    throw new CremaError("CREMA_NOT_READY", "this node has no eventual keyspaces");
  };
  const route = { path: "/eventual/*", keyOf: (request: HttpRequest) => placeIn(request).join("/") };
  return [
    {
      method: "GET",
      ...route,
      right: "get",
      run: async (request) => {
        const [keyspace, key] = placeIn(request);
        const value = await apiOf().get(keyspace, key, {});
        if (value === null) throw new HttpFailure(404, "KEY_NOT_FOUND", "no such key");
        return { body: Buffer.from(value, "latin1") };
      },
    },
    {
      method: "PUT",
      ...route,
      right: "set",
      bodyBytesMax: VALUE_BYTES_MAX,
      run: async (request) => {
        const [keyspace, key] = placeIn(request);
        await apiOf().put(keyspace, key, request.body.toString("latin1"), ttlOf(request), {});
        return { status: 204 };
      },
    },
    {
      method: "DELETE",
      ...route,
      right: "del",
      run: async (request) => {
        const [keyspace, key] = placeIn(request);
        if (await apiOf().delete(keyspace, key, {})) return { status: 204 };
        throw new HttpFailure(404, "KEY_NOT_FOUND", "no such key");
      },
    },
    {
      method: "GET",
      path: "/keyspaces",
      right: "crema|status",
      run: async () => ({ body: await new Keyspaces(apiOf()).list() }),
    },
    order("/keyspaces/create", async ({ name, ...settings }) => {
      await understood(() => new Keyspaces(apiOf()).create(String(name ?? ""), settings));
      return { created: name };
    }),
    order("/keyspaces/drop", async ({ name }) => ({
      dropped: await new Keyspaces(apiOf()).drop(String(name ?? "")),
    })),
    order("/keyspaces/repair", async () => ({ compared: await new Keyspaces(apiOf()).repair() })),
  ];
}

/** What is wrong with what was given is told to whoever gave it. */
async function understood(run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    if (error instanceof TypeError || error instanceof RangeError) throw badRequest(error.message);
    throw error;
  }
}

function placeIn({ parameter }: HttpRequest): readonly [keyspace: string, key: string] {
  const at = parameter.indexOf("/");
  if (at > 0 && at < parameter.length - 1)
    return [binaryFromText(parameter.slice(0, at)), binaryFromText(parameter.slice(at + 1))];
  throw badRequest("the path must be /eventual/<keyspace>/<key>");
}

function ttlOf(request: HttpRequest): number {
  const wanted = request.query("ttlMs");
  if (wanted === undefined) return 0;
  if (/^[0-9]{1,15}$/.test(wanted)) return Number(wanted);
  throw badRequest(`ttlMs must be an integer >= 0, got ${wanted}`);
}
