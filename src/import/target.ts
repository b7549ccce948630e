/** The Crema cluster that an import writes to, through the Redis protocol. */
import { DATABASES } from "../base/databases.ts";
import { ImportFailed } from "./failures.ts";
import { Client, infoField, type Session, withFirstAvailable } from "./resp/client.ts";
import { addressOf, type Endpoint } from "./resp/endpoint.ts";

/** Fails at once if no node is reachable. Later requests wait for one. */
export async function openTarget(endpoints: readonly Endpoint[], session: Session): Promise<Client> {
  return await withFirstAvailable(endpoints, session, async (connection) => {
    const { endpoint } = connection;
    const [info] = await connection.callAll([["INFO"]]);
    if (infoField(info, "crema_version") === undefined)
      throw new ImportFailed(`${addressOf(endpoint)} is not a Crema node`);
    if (infoField(info, "maxmemory") !== "0" && infoField(info, "maxmemory_policy") !== "noeviction")
      session.notify(
        "the cluster evicts keys at its memory limit, so imported keys may be missing without an error",
      );
    return new Client([endpoint, ...endpoints.filter((other) => other !== endpoint)], session);
  });
}

/** In all databases. */
export async function countKeys(target: Client): Promise<number> {
  const commands = Array.from({ length: DATABASES }, (_, database) => [
    ["SELECT", `${database}`],
    ["DBSIZE"],
  ]).flat();
  const replies = await target.callAll([...commands, ["SELECT", "0"]]);
  return replies.reduce<number>((sum, reply) => sum + (typeof reply === "number" ? reply : 0), 0);
}
