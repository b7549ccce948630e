/**
 * The words of a node that the doors use, in one place: the request and admin doors, what can be asked of a shard
 * and what comes back. The rest of this room imports them from here, so that what it depends on is plain to see.
 */

export { type Command, clearing, isSingle, KEEP_TTL, NO_TTL } from "../shard/log-op.ts";
export { ENCODING_LIMITS, type EncodingLimits, type Query } from "../shard/query.ts";
export { Fault, type FaultCode, type Reply } from "../shard/reply.ts";
export type { CallArguments, ShardDoor } from "../shard/shard-api.ts";
export type {
  AdminDoor,
  BackupSink,
  ClusterStatus,
  Consistency,
  MemberStatus,
  NodeEvent,
  NodeMetrics,
  RebalanceStatus,
  ReplySink,
  RequestDoor,
  TransactionCondition,
  TransactionStep,
  TuningDoor,
  WaitingCall,
} from "../contracts/admin-api.ts";
export { NO_TURN_NOTES, type TurnNotes } from "../contracts/admin-api.ts";
export type { Feed } from "../contracts/feed.ts";
export { NO_REQUEST_NOTES, type RequestNotes } from "../node/logging/request-log.ts";
