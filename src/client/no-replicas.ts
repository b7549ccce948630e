/** A client is a router without replicas: whatever it asks, it asks others. */
import type { Replicas } from "../replica/shard-service.ts";

export const NO_REPLICAS: Replicas = Object.freeze({
  answerHere: (_shard, _query, _floor, sink) => sink.dropped("not-leader"),
  appliedIndex: () => 0,
  canReadLocally: () => false,
  group: () => undefined,
  machine: () => undefined,
  propose: (_shard, _command, sink) => sink.dropped("not-leader"),
  read: (_shard, _query, sink) => sink.dropped("not-leader"),
  readIfHere: () => undefined,
  readSoon: () => false,
} satisfies Replicas);
