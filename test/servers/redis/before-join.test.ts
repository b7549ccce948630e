/** The Redis port of a node that has not found its cluster yet. */
import { expect, test } from "vitest";
import { ErrorReply, OK, Status } from "../../support/resp-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { redisOf, serve } from "../../support/virtual-redis.ts";

async function askUnjoined(...commands: string[]) {
  const cluster = new VirtualCluster(1);
  const { node } = cluster.start(1, [0]);
  const connect = await redisOf(node);
  return serve(cluster, connect()(...commands));
}

test("commands that need the cluster are refused with CLUSTERDOWN", async () => {
  const commands = [
    ...["GET k", "SET k v", "HSET h f v", "HGET h f", "SETBIT k 1 1", "BLPOP l 0", "RENAME a b", "WATCH k"],
    ...["SUBSCRIBE c", "PUBLISH c m", "PUBSUB NUMPAT", "WAITAOF 0 0 0", "POSITION", "SYNC", "SWAPDB 0 1"],
    ...["EVAL return 0", "EVAL return 1 k", "FCALL f 0", "SCRIPT LOAD return", "FUNCTION LIST"],
    ...["MEMORY USAGE k", "FLUSHALL"],
  ];
  const replies = await askUnjoined(...commands);
  for (const [at, command] of commands.entries())
    expect(replies[at], command).toEqual(new ErrorReply(expect.stringMatching(/^CLUSTERDOWN /)));
});

test("a transaction is discarded as a whole, and the connection works on", async () => {
  expect(await askUnjoined("SELECT 1", "MULTI", "SET k v", "EXEC", "PING")).toEqual([
    OK,
    OK,
    new Status("QUEUED"),
    new ErrorReply(expect.stringMatching(/^EXECABORT .* CLUSTERDOWN /)),
    new Status("PONG"),
  ]);
});
