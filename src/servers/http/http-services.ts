/**
 * Everything the routes of the HTTP door can reach.
 */

import type { ServerResponse } from "node:http";
import type { KeyspaceApi } from "../../library/eventual-api/keyspace-api.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import type { AdminApi } from "../admin/admin-api.ts";
import type { Logger } from "../redis/logger.ts";
import type { EventStreams } from "./event-streams.ts";
import type { FleetHistory } from "./fleet-history.ts";
import type { MetricsPage } from "./metrics-page.ts";

export interface HttpServices {
  readonly shardApi: RequestApi;
  readonly admin: AdminApi;
  /** null: the node has none. */
  readonly keyspaces: KeyspaceApi | null;
  readonly metrics: MetricsPage;
  readonly events: EventStreams;
  /** The open responses of `/changes`. */
  readonly changeFeeds: Set<ServerResponse>;
  readonly history: FleetHistory;
  readonly logger: Logger;
  /** One deadline for everything a request on keys sets in motion. */
  readonly requestTimeoutMs: number;
  /** What runs here, for maintainers. */
  readonly processFacts: () => object | Promise<object>;
}
