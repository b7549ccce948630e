/**
 * The words of a node that the doors use, in one place: the request and admin doors, what can be asked of a shard
 * and what comes back. The rest of this room imports them from here, so that what it depends on is plain to see.
 */

export { type Command, clearing, isSingle, KEEP_TTL, NO_TTL } from "../cache/command.ts";
export { ENCODING_LIMITS, type EncodingLimits, type Query } from "../cache/query.ts";
export { Fault, type FaultCode, type Reply } from "../cache/reply.ts";
export type { CallArguments, ShardDoor } from "../cache/shard-door.ts";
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
} from "../node/door.ts";
export { NO_TURN_NOTES, type TurnNotes } from "../node/door.ts";
export type { Feed } from "../node/feeds/feed.ts";
export { NO_REQUEST_NOTES, type RequestNotes } from "../node/request-log.ts";
