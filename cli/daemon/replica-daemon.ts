/** Runs a `crema-node` process as a read replica, until it stops or is promoted. */
import {
  type CremaNode,
  CremaReplica,
  formatAddress,
  type GivenReplicaOptions,
  type OpenHooks,
} from "../../src/index.ts";
import type { Logger } from "./log.ts";
import { announceReady } from "./ready-line.ts";

/** Resolves with the node that a promotion has made, or with undefined once the replica has stopped. */
export async function runReplica(
  options: GivenReplicaOptions,
  hooks: OpenHooks,
  log: Logger,
  stopRequested: Promise<void>,
): Promise<CremaNode | undefined> {
  const stopping = new AbortController();
  void stopRequested.then(() => stopping.abort());
  let onPromoted = (_node: CremaNode): void => {};
  const promoted = new Promise<CremaNode>((resolve) => {
    onPromoted = resolve;
  });
  let replica: CremaReplica;
  try {
    replica = await CremaReplica.open(options, { ...hooks, onPromoted, signal: stopping.signal });
  } catch (error) {
    if (stopping.signal.aborted) return undefined;
    throw error;
  }
  const { respAddress, httpAddress } = replica;
  const line = {
    replicaOf: replica.status().sourceClusterId,
    resp: respAddress && formatAddress(respAddress),
    http: httpAddress && formatAddress(httpAddress),
    ...(options.serverCert != null && httpAddress !== null ? { https: true } : {}),
  };
  announceReady(log, line);
  return Promise.race([promoted, stopRequested.then(() => replica.close()).then(() => undefined)]);
}
