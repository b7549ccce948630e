/**
 * Everything a command of the RESP door can reach, besides its own request.
 */

import type { UserStore } from "../../execution/access/user-store.ts";
import type { Users } from "../../execution/access/users.ts";
import type { AbsoluteExpiries } from "../../execution/commands/keys/absolute-expiries.ts";
import type { RequestNotes } from "../../foundation/logging/request-log.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import type { TurnNotes } from "../../foundation/scheduler/turn-watch.ts";
import type { RequestApi } from "../../requests/contracts/request-api.ts";
import type { PublisherTurns } from "../../requests/pubsub/publisher-turns.ts";
import type { PubSubApi } from "../../requests/pubsub/pubsub-api.ts";
import type { RequestMeter } from "../../requests/traffic/request-meter.ts";
import type { SlowLog } from "../../requests/traffic/slow-log.ts";
import type { AdminApi, RuntimeConfig } from "../admin/admin-api.ts";
import type { OtherWorkers } from "../admin/other-workers.ts";
import type { AccessLog } from "./access-log.ts";
import type { CommandTable } from "./command-table.ts";
import type { CommandTimes } from "./command-times.ts";
import type { StatSamples } from "./info/stat-samples.ts";
import type { LatencyEvents } from "./latency-events.ts";
import type { Logger } from "./logger.ts";
import type { MessageTexts } from "./messages/message-texts.ts";
import type { PushLimits } from "./messages/push-line.ts";
import type { Monitors } from "./monitors.ts";
import type { PauseGate } from "./pause-gate.ts";
import type { ReplicationStreams } from "./replicas/replication-stream.ts";
import type { RespStats } from "./resp-stats.ts";
import type { KnownScripts } from "./scripts/known-scripts.ts";
import type { ServerSettings } from "./server-settings.ts";
import type { TrackingTable } from "./tracking/tracking-table.ts";

/** The kind of server that INFO and HELLO report. */
export function redisModeOf({ mode, settings }: RespServices): RespServices["mode"] | "cluster" {
  return mode === "standalone" && settings.clusterEnabled === "yes" ? "cluster" : mode;
}

export interface RespServices {
  /** A Sentinel port has no data, so every authenticated user may use all its commands and channels. */
  readonly mode: "standalone" | "sentinel";
  /** Sentinels name this server both as a primary and as a replica. */
  readonly isBehindSentinel: boolean;
  readonly clock: Clock;
  readonly shardApi: RequestApi;
  readonly admin: AdminApi;
  /** null: this process is alone behind its port. */
  readonly workers: OtherWorkers | null;
  readonly tuning: RuntimeConfig;
  readonly messages: PubSubApi;
  readonly messageTexts: MessageTexts;
  readonly publishers: PublisherTurns;
  readonly pushLimits: PushLimits;
  readonly trackingTable: TrackingTable;
  readonly commands: CommandTable;
  readonly users: Users;
  /** null: users last as long as the process. */
  readonly userStore: UserStore | null;
  readonly accessLog: AccessLog;
  readonly settings: ServerSettings;
  readonly stats: RespStats;
  readonly samples: StatSamples;
  readonly moments: AbsoluteExpiries;
  readonly scripts: KnownScripts;
  readonly turns: TurnNotes;
  readonly meter: RequestMeter;
  readonly transit: TransitBudget;
  readonly requests: RequestNotes;
  readonly slowLog: SlowLog;
  readonly latency: LatencyEvents;
  readonly times: CommandTimes;
  readonly monitors: Monitors;
  readonly pause: PauseGate;
  readonly replicationStreams: ReplicationStreams;
  readonly logger: Logger;
  /** One deadline for everything a request sets in motion. */
  readonly requestTimeoutMs: number;
  /** What clients get that do not ask for another one. */
  /** The version of crema, for people. */
  readonly cremaVersion: string;
  /** The port the door listens on. */
  port(): number;
}
