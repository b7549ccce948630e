/** The cluster's users, configuration and placement rules. The routes of the first two need the rights of the corresponding `ACL` and `CONFIG` commands. */
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { badRequest } from "../http-failure.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import { order } from "./admin-routes.ts";

export function settingsRoutes({ admin }: HttpServices): readonly Route[] {
  const change = (path: string, right: Route["right"], carryOut: Parameters<typeof order>[1]): Route => ({
    ...order(path, (given, by) =>
      carryOut(given, by).catch((error: unknown) => {
        throw error instanceof RangeError ? badRequest(textFromBinary(error.message)) : error;
      }),
    ),
    right,
  });
  return [
    {
      method: "GET",
      path: "/users",
      right: "acl|list",
      run: () => ({
        body: admin.settings
          .users()
          .map(({ name, rules }) => ({ name: textFromBinary(name), rules: textFromBinary(rules) })),
      }),
    },
    change("/users/set", "acl|setuser", async ({ name, rules }, by) => {
      if (!Array.isArray(rules)) throw badRequest('rules must be a list, such as ["on", "~app:*", "+@read"]');
      return admin.settings.setUser(
        binary("name", name),
        rules.map((rule) => binary("each rule", rule)),
        by,
      );
    }),
    change("/users/delete", "acl|deluser", async ({ name }, by) => {
      const deletion = await admin.settings.deleteUsers([binary("name", name)], by);
      return { ...deletion, deleted: deletion.deleted.map(textFromBinary) };
    }),
    {
      method: "GET",
      path: "/placement",
      right: "crema|status",
      run: () => ({ body: admin.placement.list() }),
    },
    ...(["add", "remove"] as const).map((action) =>
      change(`/placement/${action}`, "crema|manage", async ({ pattern }, by) =>
        admin.placement.change(action, binary("pattern", pattern), by),
      ),
    ),
    { method: "GET", path: "/config", right: "config|get", run: () => ({ body: admin.settings.config() }) },
    change("/config", "config|set", async (given, by) => {
      const values = Object.entries(given).map(([name, value]) => {
        if (value === null) return [name, null] as const;
        return [
          binaryFromText(name),
          binary(name, typeof value === "number" ? String(value) : value),
        ] as const;
      });
      if (values.length === 0) throw badRequest('name at least one parameter, as in {"maxmemory": "1gb"}');
      return admin.settings.setConfig(new Map(values), by);
    }),
  ];
}

function binary(what: string, value: unknown): string {
  if (typeof value !== "string") throw badRequest(`${what} must be a string`);
  return binaryFromText(value);
}
