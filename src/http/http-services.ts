/**
 * Everything the routes of the HTTP door can reach.
 */
import type { KeyspaceDoor } from "../node/keyspaces/keyspace-api.ts";
import type { Logger } from "../server/logger.ts";
import type { AdminDoor, RequestDoor } from "../server/vocabulary.ts";
import type { EventStreams } from "./event-streams.ts";
import type { FleetHistory } from "./fleet-history.ts";
import type { MetricsPage } from "./metrics-page.ts";

export interface HttpServices {
  readonly door: RequestDoor;
  readonly admin: AdminDoor;
  /** null: the node has none. */
  readonly keyspaces: KeyspaceDoor | null;
  readonly metrics: MetricsPage;
  readonly events: EventStreams;
  readonly history: FleetHistory;
  readonly logger: Logger;
  /** One deadline for everything a request on keys sets in motion. */
  readonly requestTimeoutMs: number;
  /** What runs here, for maintainers. */
  readonly processFacts: () => object;
}
