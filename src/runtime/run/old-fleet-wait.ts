/**
 * The wait of a node whose stored cluster map is below the supported versions, while other members still run an earlier release.
 *
 * The node waits before it binds its cluster port. The members must go on seeing its previous process, which `crema upgrade` judges by
 * its release, and that release must still be able to open the directory.
 */

import type { StoredPast } from "../../consensus/log-store/log-store.ts";
import { obstacleToStart } from "../../control/node/joining/old-clusters.ts";
import { waitFor } from "../../control/node/wait-for.ts";
import { decodeMap } from "../../fleet/cluster/cluster-codec.ts";
import { CloseStack } from "../../foundation/base/close-stack.ts";
import { CLUSTER_VERSION_MIN } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { randomBootNonce, randomNodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { fixedSeeds, type NodeOptions } from "../../foundation/config/options.ts";
import { openDialling } from "../../network/net/tcp-connections.ts";
import { PeerLinks } from "../../network/transport/peer-links.ts";
import { Rpc } from "../../network/transport/rpc.ts";
import type { World } from "./world.ts";

const ASK_EVERY_MS = 1_000;
/** The node asks its fixed seeds, and at most this many members. */
const MEMBERS_ASKED_MAX = 64;

/** How the caller learns of the wait, and ends it. */
export interface WaitHooks {
  readonly signal?: AbortSignal | undefined;
  /** Called when the wait begins, and when its reason changes. */
  readonly onWaiting?: (reason: string) => void;
}

/** Resolves when the node may start on `past`. Rejects with CREMA_ABORTED. */
export async function waitForOldFleet(
  { clock, resolver, secret, log }: World,
  options: NodeOptions,
  { node }: StoredPast,
  random: Random,
  { signal, onWaiting }: WaitHooks,
): Promise<void> {
  const map = node?.map == null ? null : decodeMap(node.map);
  if (map === null || map.clusterVersion >= CLUSTER_VERSION_MIN) return;
  const members = map.members.filter(({ nodeId }) => nodeId !== node?.nodeId).slice(0, MEMBERS_ASKED_MAX);
  const resources = new CloseStack();
  try {
    const streams = resources.add(openDialling(secret === null ? {} : { security: secret.security.links }));
    const self = {
      node: randomNodeId(random),
      boot: randomBootNonce(random),
      clusterId: null,
      address: streams.local,
    };
    const calls = resources.add(
      new Rpc(resources.add(new PeerLinks({ clock, streams, random, identity: () => self }))),
    );
    for (let reported: string | null = null; ;) {
      const seeds = await Promise.all(fixedSeeds(options).map((seed) => resolver.resolve(seed)));
      const reason = await obstacleToStart(calls, map.clusterId, [
        ...members.map(({ address }) => address),
        ...seeds.flat(),
      ]);
      if (reason === null) return;
      if (reason !== reported) {
        log("warn", `waiting to open the data directory: ${reason}`);
        onWaiting?.(reason);
      }
      reported = reason;
      if (await waitFor(clock, () => signal?.aborted === true, ASK_EVERY_MS))
        throw new CremaError("CREMA_ABORTED", `aborted before joining a cluster: ${reason}`, {
          cause: signal?.reason,
        });
    }
  } finally {
    await resources.close();
  }
}
