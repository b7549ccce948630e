/**
 * The life of one `crema-node` process: open, say so, serve, leave in order, exit.
 * Exit codes: 0 left as told, 1 failed or told twice, 2 asked for something impossible.
 */

import { departureOf, replicaGaugesOf } from "../../src/crema-node.ts";
import { withoutArguments } from "../../src/foundation/config/seed-source.ts";
import { CremaNode, formatAddress, type LogEntry, type NodeEvent } from "../../src/index.ts";
import { eventLevel } from "../event-level.ts";
import { formerDirectories, noteDirectory, spareDirectory } from "./default-directory.ts";
import { errorFields, exitOnFailures, startFailed } from "./failures.ts";
import { HeapGrowth } from "./heap-growth.ts";
import { entryFields, type Logger, openLog } from "./log.ts";
import { MemoryWatch } from "./memory-watch.ts";
import { presetOptions } from "./preset-options.ts";
import { announceReady } from "./ready-line.ts";
import { runReplica } from "./replica-daemon.ts";
import type { DaemonSettings } from "./settings.ts";
import { StopRequest } from "./stop-request.ts";
import { limitYoungGeneration } from "./young-generation.ts";

/** Most starts take no longer. */
const SOON_MS = 2_000;

/** Runs a node until a signal ends it. Never returns normally: the process ends with an exit code. */
export async function runDaemon(settings: DaemonSettings): Promise<never> {
  const log = openLog(settings.logFormat, settings.logLevel);
  for (const warning of settings.warnings) log.warn(warning);
  const onFatal = exitOnFailures(log);

  const growth = new HeapGrowth();
  growth.watch();
  limitYoungGeneration(settings.node.maxMemoryBytes ?? presetOptions(settings).maxMemoryBytes);
  const stop = new StopRequest(log);
  stop.watchSignals();
  stop.limitStop(settings.node);
  if (settings.exitWithParent) stop.watchParent();

  const { seeds = [], replicaOf = [] } = settings.node;
  const listed = [...seeds, ...replicaOf].map(withoutArguments).join(", ");
  if (replicaOf.length > 0) log.info(`starting as a read replica of ${listed}`);
  else log.info(seeds.length === 0 ? "starting without seeds" : `starting with seeds ${listed}`);
  const onEvent = (event: NodeEvent): void => {
    stop.follow(event);
    // Told to leave through another door than a signal: once it has left, there is nothing to run for.
    if (event.type === "leaving") stop.request();
  };
  const onLogEntry = (entry: LogEntry): void =>
    log["event" in entry ? eventLevel(entry.event) : entry.level](entryFields(entry), entry.message);
  const spare = spareDirectory(settings, log);
  const spareDataDir =
    spare &&
    ((): string => {
      const dataDir = spare();
      stop.limitStop({ ...settings.node, dataDir });
      return dataDir;
    });
  const hooks = { onEvent, onLogEntry, onFatal, ownsMachine: true, spareDataDir };
  const ofMember = { ...hooks, formerDirectories: formerDirectories(settings.node) };
  const opening =
    replicaOf.length > 0
      ? runReplica({ ...settings.node, replicaOf }, hooks, log, stop.requested)
      : Promise.race([CremaNode.open(settings.node, ofMember), stop.requested]);
  const node = await opening.catch((error: unknown) => startFailed(log, error));
  if (node === undefined) {
    log.info(replicaOf.length > 0 ? "stopped" : "stopped before joining a cluster");
    process.exit(0);
  }
  const departure = departureOf(node);
  stop.canBeSpared = departure.canBeSpared;
  new MemoryWatch(growth).watch(() => replicaGaugesOf(node));
  if (await Promise.race([untilReady(node), stop.requested.then(() => false)])) {
    await noteDirectory(settings.node, log);
    announce(log, node, settings.node.serverCert != null);
  }
  await stop.requested;
  try {
    // Ordered to leave it takes the time that it needs. A signal ends it, within its budget.
    if (!stop.isSignalled) await Promise.race([node.leave(), stop.signalled]);
    await (stop.isForGood ? departure.stopForGood() : node.stop());
  } catch (error) {
    log.error(errorFields(error), `graceful shutdown failed: ${(error as Error).message}`);
    process.exit(1);
  }
  log.info("stopped");
  process.exit(0);
}

/** A member may still be told to wait: for the leaders of its shards, or because its data belongs to another cluster. */
async function untilReady(node: CremaNode): Promise<boolean> {
  const ready = new Promise<true>((resolve) => node.on("ready", () => resolve(true)));
  // Sooner than the event, which takes a tenth of a second to notice, where nothing is in the way.
  const soon = node.waitUntilReady(SOON_MS).then(
    () => true,
    () => ready,
  );
  return Promise.race([soon, ready]);
}

function announce(log: Logger, node: CremaNode, https: boolean): void {
  const line = {
    nodeId: node.nodeId,
    clusterId: node.clusterId,
    cluster: formatAddress(node.clusterAddress),
    resp: node.respAddress === null ? null : formatAddress(node.respAddress),
    http: node.httpAddress === null ? null : formatAddress(node.httpAddress),
    ...(https && node.httpAddress !== null ? { https } : {}),
    ...(node.sentinelAddress === null ? {} : { sentinel: formatAddress(node.sentinelAddress) }),
  };
  announceReady(log, line);
}
