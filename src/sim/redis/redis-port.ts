/** The production Redis server on a simulated node, with the cluster's users and settings, and client connections to it. */
import { Users } from "../../execution/access/users.ts";
import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { requestText } from "../../execution/resp/request-text.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { Listeners } from "../../requests/pubsub/listeners.ts";
import { ClusterSettings } from "../../runtime/run/cluster-settings.ts";
import { OrderLog } from "../../runtime/run/order-log.ts";
import type { AdminApi } from "../../servers/admin/admin-api.ts";
import { rightsOf } from "../../servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../servers/redis/command-specs.ts";
import { lineLogger } from "../../servers/redis/logger.ts";
import type { RespLimits } from "../../servers/redis/resp-options.ts";
import { createUnboundRespServer, type UnboundRespServer } from "../../servers/redis/resp-server.ts";
import { ChangeTap } from "../../streams/changes/change-tap.ts";
import { KeyspaceEvents } from "../../streams/changes/keyspace-events.ts";
import { type Reply, ReplyParser } from "../../streams/import/resp/reply-parser.ts";
import type { Life } from "../life.ts";
import type { Command } from "./redis-model.ts";
import { type SocketPeer, VirtualSocket } from "./virtual-socket.ts";

const RIGHTS = rightsOf(COMMAND_SPECS);

export class RedisPort {
  readonly life: Life;
  readonly users = new Users(RIGHTS);
  readonly settings: ClusterSettings;
  readonly server: UnboundRespServer;
  /** The open connections. */
  readonly connections = new Set<RedisConnection>();

  /** The node of `life` must have joined its cluster. `onBug` gets the errors that the server logs, which a client sees only as a closed connection. */
  constructor(life: Life, limits: Partial<RespLimits>, onBug: (details: string) => void) {
    const { node, process } = life;
    const { log, nodeId, clusterId, notReadyReason } = node;
    const changes = new ChangeTap(() => (node.control.isListed ? node : null), process);
    const shared = {
      // A simulated fleet gives all nodes their limits and policy as options, so the cluster's settings must not reach the node.
      tuning: {
        maxMemoryBytes: node.options.maxMemoryBytes,
        maxEntries: node.options.maxEntries,
        evictionPolicy: node.options.evictionPolicy,
        limitKnown: Promise.resolve(),
        get isFull() {
          return node.capacity.isFull;
        },
      },
      keyspaceEvents: new KeyspaceEvents(new Listeners(), changes, SHARD_COMMANDS),
    };
    this.life = life;
    this.settings = new ClusterSettings({
      ...shared,
      slowLog: node.meter.slowLog,
      current: () => node,
      orders: new OrderLog(log),
      log,
    });
    // Only administrative commands use the rest, and simulated clients send none.
    const admin: Partial<AdminApi> = {
      nodeId,
      clusterId,
      notReadyReason,
      settings: this.settings,
      members: () => node.view.members(),
    };
    this.server = createUnboundRespServer(
      {
        ...shared,
        shardApi: node.router,
        admin: admin as AdminApi,
        messages: node.messages,
        changes,
        users: this.users,
        logger: lineLogger((level, line) => (level === "error" ? onBug(line) : log(level, line))),
        cremaVersion: "simulated",
        limits,
      },
      process,
    );
    this.settings.attach(this.users, this.server.settings);
    node.hooks.onMap = () => this.settings.mapChanged();
    this.settings.mapChanged();
  }
}

/** A client's connection to a {@link RedisPort}. It has one pipeline in flight at a time. */
export class RedisConnection implements SocketPeer {
  readonly port: RedisPort;
  readonly #socket: VirtualSocket;
  readonly #parser = new ReplyParser("the simulated node");
  readonly #replies: Reply[] = [];
  #onProgress = (): void => {};

  constructor(port: RedisPort, world: Clock, random: Random) {
    this.port = port;
    this.#socket = new VirtualSocket(world, port.life.process, random, this);
    port.connections.add(this);
    port.server.connect((onChunk) => Object.assign(this.#socket, { onChunk }));
  }

  get isOpen(): boolean {
    return this.port.connections.has(this);
  }

  /** Sends `commands` in one write. Resolves with fewer replies if the connection closes first. */
  async send(commands: readonly Command[]): Promise<Reply[]> {
    this.#socket.receive(commands.map(requestText).join(""));
    while (this.isOpen && this.#replies.length < commands.length)
      await new Promise<void>((resolve) => {
        this.#onProgress = resolve;
      });
    return this.#replies.splice(0, commands.length);
  }

  reset(): void {
    this.#socket.destroy();
  }

  onData(text: string): void {
    this.#parser.push(text);
    for (let reply = this.#parser.next(); reply !== undefined; reply = this.#parser.next())
      this.#replies.push(reply);
    this.#onProgress();
  }

  onClose(): void {
    this.port.connections.delete(this);
    this.#onProgress();
  }
}
