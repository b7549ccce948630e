/** A read replica that runs on this machine, with its sockets, files and servers. `CremaReplica` delegates to it. */

import type { DataDirectory } from "../../consensus/disk/data-directory.ts";
import type { Users } from "../../execution/access/users.ts";
import { formatAddress, isLoopbackHost } from "../../foundation/base/address.ts";
import { CloseStack, openOrClose } from "../../foundation/base/close-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { randomNodeId } from "../../foundation/base/ids.ts";
import {
  type GivenNodeOptions,
  type NodeOptions,
  resolveNodeOptions,
} from "../../foundation/config/options.ts";
import {
  type GivenReplicaOptions,
  resolveReplicaOptions,
  SHARED_WITH_REPLICAS,
} from "../../foundation/config/replica-options.ts";
import type { CacheSource } from "../../library/api/crema-cache.ts";
import { resolveClientOptions } from "../../library/client/client-options.ts";
import type { Files } from "../../library/read-replica/files.ts";
import { checkPromotion, promotedShardCount, refused } from "../../library/read-replica/promotion.ts";
import { ReadReplica } from "../../library/read-replica/read-replica.ts";
import type { Promoted, PromoteOptions } from "../../requests/contracts/replica-api.ts";
import type { NodeMetrics } from "../../servers/admin/status.ts";
import { openClientPorts } from "./open-client.ts";
import { promotionOf } from "./promotion.ts";
import { metricsOf, ReplicaProblems, replicaInterfaces, replicaSource } from "./replica-admin.ts";
import { enforceSourceUsers, handOverUsers } from "./replica-users.ts";
import { RunningNode, type RunningNodeHooks } from "./running-node.ts";
import { Servers } from "./servers.ts";
import { openWorld, type World } from "./world.ts";

interface Parts {
  readonly given: GivenReplicaOptions;
  readonly options: NodeOptions;
  readonly hooks: RunningNodeHooks;
  readonly world: World;
  readonly directory: DataDirectory | null;
  readonly replica: ReadReplica;
  readonly resources: CloseStack;
}

export class RunningReplica {
  readonly servers = new Servers();
  readonly replica: ReadReplica;
  readonly source: CacheSource;
  readonly options: NodeOptions;
  /** Receives the node that a promotion has made, through the API or HTTP. */
  onPromoted: (node: RunningNode) => void = () => {};
  readonly #parts: Parts;
  #promotion: Promise<RunningNode> | null = null;
  #isClosing = false;

  private constructor(parts: Parts) {
    this.#parts = parts;
    this.replica = parts.replica;
    this.options = parts.options;
    this.source = replicaSource(parts.replica, parts.world, parts.options);
    parts.resources.defer(() => this.servers.closeInOrder());
  }

  /** Resolves when the servers listen and a stored copy is loaded. If it rejects, everything that it opened is closed. */
  static async open(given: GivenReplicaOptions, hooks: RunningNodeHooks): Promise<RunningReplica> {
    const options = resolveReplicaOptions(given);
    const source = sourceOptions(given, options);
    const hasPassword = options.password !== "" || options.passwordFile !== null || options.aclFile !== null;
    const hasSecret = options.secret !== "" || options.secretFile !== null;
    if (!isLoopbackHost(options.host) && !hasPassword && !hasSecret && !options.insecure)
      throw new CremaError(
        "CREMA_INSECURE_HOST",
        `--host ${options.host} can be reached from other machines, and anybody could read the replica: set --password-file, --acl-file or --secret-file; or add --insecure if the network is trusted`,
      );
    return openOrClose(async (onFailure) => {
      const resources = onFailure.add(new CloseStack());
      // A replica has no cluster port, so a password protects all that it exposes.
      const machine = { ...options, dataDir: null, insecure: options.insecure || hasPassword };
      const world = await openWorld(machine, given, hooks, resources);
      const { directory, files } = await openStorage(options.dataDir, resources);
      const ports = await openClientPorts(given.replicaOf, source, resources.add(new CloseStack()));
      const replica = new ReadReplica(
        { ...ports, files, memory: world.memory, log: world.log },
        {
          ...options,
          nodes: source.nodes,
          prefixes: options.replicaPrefixes,
          maxLagMs: options.replicaMaxLagMs,
        },
      );
      resources.add(replica);
      const running = new RunningReplica({ given, options, hooks, world, directory, replica, resources });
      await replica.start();
      const problems = resources.add(new ReplicaProblems(replica, world, running.servers));
      const interfaces = replicaInterfaces(replica, world.meter, randomNodeId(ports.random), problems, {
        status: () => replica.status(),
        waitFor: (position, timeoutMs) => replica.waitFor(position, { timeoutMs }),
        catchUp: (timeoutMs) => replica.catchUp({ timeoutMs }),
        promote: (order, by) =>
          new Promise((resolve, reject) => void running.promote(order, {}, by, resolve).catch(reject)),
      });
      await running.servers.open({
        ...interfaces,
        settings: { known: Promise.resolve(), attach: (users) => attachUsers(users, replica, world) },
        world,
        options: { ...options, fsync: "interval:100" },
        dataDir: () => options.dataDir,
      });
      return running;
    });
  }

  metrics(): NodeMetrics {
    return metricsOf(this.replica, this.#parts.world.meter);
  }

  /**
   * Founds a cluster from the copy, and closes the replica. `onCommitted` is called when there is no way back, before the servers change
   * hands. A failure before that leaves the replica running.
   */
  async promote(
    order: PromoteOptions,
    more: GivenNodeOptions,
    by: string,
    onCommitted: (promoted: Promoted) => void = () => {},
  ): Promise<RunningNode> {
    if (this.#isClosing) throw new CremaError("CREMA_CLOSED", "the replica is closed");
    if (this.#promotion !== null) throw refused("another promotion is under way");
    this.#promotion = this.#promote(order, more, by, onCommitted);
    try {
      const node = await this.#promotion;
      this.onPromoted(node);
      return node;
    } finally {
      this.#promotion = null;
    }
  }

  /** Closes the replica, after any promotion in progress has ended. Idempotent. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.allSettled([this.#promotion]);
    await this.#parts.resources.close();
  }

  async #promote(
    { force = false, port, advertise }: PromoteOptions,
    more: GivenNodeOptions,
    by: string,
    onCommitted: (promoted: Promoted) => void,
  ): Promise<RunningNode> {
    const { given, hooks, world, directory, replica, resources } = this.#parts;
    const source = await checkPromotion(replica, force);
    const options = {
      ...Object.fromEntries(SHARED_WITH_REPLICAS.map((name) => [name, given[name]])),
      respPort: this.servers.respAddress?.port ?? null,
      httpPort: this.servers.httpAddress?.port ?? null,
      replicationFactor: source.replicationFactor,
      evictionPolicy: "none",
      ...more,
      ...(port === undefined ? {} : { port }),
      ...(advertise === undefined ? {} : { advertise }),
      dataDir: this.options.dataDir,
      bootstrap: "force",
      shards: promotedShardCount(replica.copy),
      keyHash: source.keyHash ?? "xxhash64",
    } as const;
    resolveNodeOptions(options);
    world.log(
      "warn",
      `promoting the replica of cluster ${source.clusterId}${force ? " by force" : ""}, ordered ${by}`,
    );
    await replica.suspend();
    let isCommitted = false;
    try {
      const { keys } = replica.status();
      const promotion = promotionOf(replica.copy, directory, world.clock, async ({ clusterId, address }) => {
        isCommitted = true;
        this.#isClosing = true;
        world.log("warn", `promoted: this node has founded cluster ${clusterId} with ${keys} keys`);
        onCommitted({ clusterId, address: formatAddress(address), keys });
        await resources.close();
        replica.copy.reset(source);
      });
      const { signal: _signal, ...lasting } = hooks;
      await directory?.discardMemberData();
      // The copy may have split since the options were checked.
      const shards = promotedShardCount(replica.copy);
      const commit: typeof promotion.commit = async (node, onDurable) => {
        await handOverUsers(replica.users, node);
        await promotion.commit(node, onDurable);
      };
      return await RunningNode.open(
        { ...options, shards },
        { ...lasting, promotion: { ...promotion, commit } },
      );
    } catch (cause) {
      const error =
        cause instanceof CremaError ? cause : new CremaError("CREMA_INTERNAL", String(cause), { cause });
      if (isCommitted || directory?.role === "member") {
        await resources.close();
        world.onFatal(error);
        throw error;
      }
      replica.resume();
      await directory?.discardMemberData();
      throw refused(error.message);
    }
  }
}

/** Warns if the replica has no password of its own. Its source may have one that is not a user of the cluster. */
function attachUsers(users: Users | null, replica: ReadReplica, { log }: World): void {
  if (users === null) return;
  const { isOpen } = users.defaultUser;
  enforceSourceUsers(users, replica.users, log);
  if (!isOpen) return;
  log(
    "warn",
    "this replica is open to clients without a password, unless its cluster defines the user default: the passwords and ACL files of the source's nodes do not apply here; set --password-file or --acl-file",
  );
}

/** Returns the client options for the source. With a user, the secret is not presented, and only protects the replica's own ports. */
function sourceOptions({ replicaOf }: GivenReplicaOptions, options: NodeOptions) {
  const { replicaUser, replicaPassword, replicaServerCa, replicaServerName } = options;
  const { secret, secretFile, tlsCert, tlsKey, tlsCa } = options;
  if (replicaPassword === "")
    return resolveClientOptions({ nodes: replicaOf, secret, secretFile, tlsCert, tlsKey, tlsCa });
  return resolveClientOptions({
    nodes: replicaOf,
    password: replicaPassword,
    ...(replicaUser === "" ? {} : { user: replicaUser }),
    ...(replicaServerCa === null ? {} : { serverCa: replicaServerCa }),
    ...(replicaServerName === "" ? {} : { serverName: replicaServerName }),
  });
}

async function openStorage(
  path: string | null,
  resources: CloseStack,
): Promise<{ directory: DataDirectory | null; files: Files | null }> {
  if (path === null) return { directory: null, files: null };
  const { DataDirectory } = await import("../../consensus/disk/data-directory.ts");
  const { openFolderFiles } = await import("./folder-files.ts");
  const directory = await DataDirectory.open(path, "replica");
  // After a promotion the node closes the directory.
  resources.defer(() => (directory.role === "replica" ? directory.close() : undefined));
  return { directory, files: await openFolderFiles(directory.copyPath) };
}
