/**
 * The words of a node that the doors use, in one place: the request and admin doors, what can be asked of a shard
 * and what comes back. The rest of this room imports them from here, so that what it depends on is plain to see.
 */

export type { AdminDoor, BackupSink, TuningDoor } from "../contracts/admin-api.ts";
export type { Feed } from "../contracts/feed.ts";
export type { NodeEvent } from "../contracts/node-events.ts";
export type { RequestDoor } from "../contracts/request-api.ts";
export type { ClusterStatus, MemberStatus, NodeMetrics, RebalanceStatus } from "../contracts/status.ts";
export { NO_REQUEST_NOTES, type RequestNotes } from "../node/logging/request-log.ts";
export { NO_TURN_NOTES, type TurnNotes } from "../scheduler/turn-watch.ts";
export { type Command, clearing, isSingle, KEEP_TTL, NO_TTL } from "../shard/log-op.ts";
export { ENCODING_LIMITS, type EncodingLimits, type Query } from "../shard/query.ts";
export { Fault, type FaultCode, type Reply } from "../shard/reply.ts";
export type {
  CallArguments,
  Consistency,
  ReplySink,
  ShardDoor,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../shard/shard-api.ts";
