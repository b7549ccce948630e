/** Redis connections to the members of a virtual cluster. Unlike in `virtual-redis.ts`, their server runs on virtual time too. */
import { expect } from "vitest";
import { RedisConnection, RedisPort } from "../../src/sim/redis/redis-port.ts";
import type { VirtualCluster, VirtualMember } from "./virtual-cluster.ts";

const ports = new WeakMap<VirtualMember, RedisPort>();

class RecordingConnection extends RedisConnection {
  /** All that the server has sent. */
  received = "";

  override onData(text: string): void {
    this.received += text;
    super.onData(text);
  }

  /** Sends the commands in one write. A string is split at its spaces. */
  ask(...commands: readonly (string | readonly string[])[]) {
    return this.send(commands.map((each) => (typeof each === "string" ? each.split(" ") : each)));
  }
}

export function connectTo(cluster: VirtualCluster, member: VirtualMember): RecordingConnection {
  const port =
    ports.get(member) ?? new RedisPort({ node: member.node, process: member.clock }, {}, expect.fail);
  ports.set(member, port);
  return new RecordingConnection(port, cluster.clock, cluster.random);
}
