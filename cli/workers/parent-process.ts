/** Runs the parent process of `crema-node --workers`. It loads no node, and has the exit codes of one. */
import cluster from "node:cluster";
import { formatAddress } from "../../src/foundation/base/address.ts";
import { DEFAULT_NODE_OPTIONS } from "../../src/foundation/config/options.ts";
import { Supervisor } from "../../src/runtime/run/workers/supervisor.ts";
import { noteDirectory, spareDirectory } from "../daemon/default-directory.ts";
import { exitOnFailures, startFailed } from "../daemon/failures.ts";
import { openLog } from "../daemon/log.ts";
import { announceReady } from "../daemon/ready-line.ts";
import type { DaemonSettings } from "../daemon/settings.ts";
import { StopRequest, waitsForMajority } from "../daemon/stop-request.ts";
import { WORKER_PROGRAM } from "../daemon-program.ts";
import { forkWorker } from "./fork-worker.ts";
import { MachineLog } from "./machine-log.ts";
import { reserveSharedPorts } from "./shared-ports.ts";
import type { WorkerPlan } from "./worker-plan.ts";

export async function runParent(settings: DaemonSettings, { count, stored }: WorkerPlan): Promise<never> {
  const { logFormat, logLevel } = settings;
  const log = openLog(logFormat, logLevel);
  for (const warning of settings.warnings) log.warn(warning);
  exitOnFailures(log);
  const stop = new StopRequest(log);
  stop.watchSignals();
  // Only the workers know when their wait for the majority is over, so they then limit their own stops.
  const limitStop = (node: DaemonSettings["node"]): void => {
    if (!waitsForMajority(node)) stop.limitStop(node, () => process.exit(1));
  };
  limitStop(settings.node);
  if (settings.exitWithParent) stop.watchParent();
  // The parent accepts each connection and hands it to the next idle worker.
  cluster.schedulingPolicy = cluster.SCHED_RR;
  cluster.setupPrimary({
    exec: WORKER_PROGRAM,
    args: [],
    execArgv: ["--no-memory-reducer", ...process.execArgv],
  });

  const options = await reserveSharedPorts(settings.node).catch((error: unknown) => startFailed(log, error));
  const { host, respPort, httpPort, sentinelPort, serverCert } = { ...DEFAULT_NODE_OPTIONS, ...options };
  const at = (port: number | null): string | null => (port === null ? null : formatAddress({ host, port }));
  log.info(`starting ${count} ${count === 1 ? "worker" : "workers"}`);
  const machineLog = new MachineLog(log);
  const spare = spareDirectory(settings, log);
  const supervisor = new Supervisor({
    options,
    count,
    stored,
    waitsForMajority: waitsForMajority(settings.node),
    withDataDir:
      spare &&
      (() => {
        const durable = { ...options, dataDir: spare() };
        limitStop(durable);
        return { options: durable, waitsForMajority: waitsForMajority(durable) };
      }),
    start: (launch, listener) => forkWorker({ launch, logFormat, logLevel }, listener, log, machineLog),
    log: (level, message) => log[level](message),
    onReady: ({ nodeId, clusterId, address }, workers) => {
      void noteDirectory(settings.node, log);
      const https = serverCert !== null && httpPort !== null ? { https: true } : {};
      const sentinel = sentinelPort === null ? {} : { sentinel: at(sentinelPort) };
      announceReady(log, {
        nodeId,
        clusterId,
        cluster: address,
        resp: at(respPort),
        http: at(httpPort),
        ...https,
        ...sentinel,
        workers,
      });
    },
  });
  process.on("exit", () => supervisor.kill());
  stop.canBeSpared = () => supervisor.canBeSpared;
  void stop.requested.then(() => supervisor.stop(stop.isForGood));
  const code = await supervisor.ended;
  if (code === 0) log.info("stopped");
  process.exit(code);
}
