/** A command of a transaction while EXEC carries it out. Its answer is a part of that of EXEC. */
import type { ShardApi } from "../../shard/shard-api.ts";
import type { Client } from "../client.ts";
import { Request, type RequestOwner } from "../request.ts";
import type { QueuedCommand } from "./transaction.ts";

export class QueuedRequest extends Request {
  readonly #shardApi: ShardApi;

  constructor(
    client: Client,
    { entry, args, database }: QueuedCommand,
    startedMs: number,
    owner: RequestOwner,
    shardApi: ShardApi,
  ) {
    super(client, entry, args, startedMs, owner);
    this.#shardApi = shardApi;
    this.enter(database);
  }

  override get shardApi(): ShardApi {
    return this.#shardApi;
  }
}
