/** What all that compare replicas need. */
import type { CommonPast } from "./common-past.ts";
import type { EventualPeers, Exchanges } from "./exchanges.ts";
import type { Neighbourhood } from "./neighbourhood.ts";
import type { Replica } from "./replica.ts";

export interface RepairParts {
  readonly node: EventualPeers;
  readonly replica: Replica;
  readonly exchanges: Exchanges;
  readonly neighbourhood: Neighbourhood;
  readonly past: CommonPast;
}
