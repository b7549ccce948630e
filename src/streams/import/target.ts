/** The Crema cluster that an import writes to, through the Redis protocol. */
import { DATABASES } from "../../foundation/base/databases.ts";
import { type Checkpoint, CheckpointWriter, INITIAL_CHECKPOINT, readCheckpoints } from "./checkpoint.ts";
import { readEvictions } from "./evictions.ts";
import { ImportFailed } from "./failures.ts";
import { Client, infoField, type Session, unlessRefused, withFirstAvailable } from "./resp/client.ts";
import { addressOf, type Endpoint } from "./resp/endpoint.ts";
import { type KeyFilter, Selection } from "./selection.ts";

/** Returns a client of the cluster. Fails at once if no node is reachable, whereas later requests wait for one. */
export async function openTarget(endpoints: readonly Endpoint[], session: Session): Promise<Client> {
  return await withFirstAvailable(endpoints, session, async (connection) => {
    const { endpoint } = connection;
    const [info] = await connection.callAll([["INFO"]]);
    if (infoField(info, "crema_version") === undefined)
      throw new ImportFailed(`${addressOf(endpoint)} is not a Crema node`);
    if (infoField(info, "maxmemory") !== "0" && infoField(info, "maxmemory_policy") !== "noeviction")
      session.notify("the cluster evicts keys at its memory limit, and the import fails if that happens");
    return new Client([endpoint, ...endpoints.filter((other) => other !== endpoint)], session);
  });
}

/** Counts the keys in all databases. */
export async function countKeys(target: Client): Promise<number> {
  const commands = Array.from({ length: DATABASES }, (_, database) => [
    ["SELECT", `${database}`],
    ["DBSIZE"],
  ]).flat();
  const replies = await target.callAll([...commands, ["SELECT", "0"]]);
  return replies.reduce<number>((sum, reply) => sum + (typeof reply === "number" ? reply : 0), 0);
}

/** The keys that `filter` selects for this cluster. Whether it accepts the empty key depends on its version. */
export async function selectionFor(target: Client, filter: KeyFilter): Promise<Selection> {
  return new Selection(filter, (await unlessRefused(target.call("EXISTS", ""))) !== null);
}

/** The state of the cluster before an import. */
export interface TargetState {
  /** The first checkpoint of an unfinished import. */
  readonly earlier: Checkpoint | null;
  /** The number of keys, excluding checkpoints. */
  readonly keys: number;
  /** Whether the earlier import began on an empty cluster and has not reached its cut-over, so that `--resync` may delete all keys. */
  readonly isResettable: boolean;
  /** Whether there is nothing to lose: no keys, or only as many as an interrupted copy with held expiry has written. */
  readonly isDisposable: boolean;
}

/** Reads the checkpoints and counts the keys. Throws `ImportFailed` during a cut-over. */
export async function readTargetState(target: Client): Promise<TargetState> {
  const checkpoints = (await readCheckpoints(target)).filter((checkpoint) => checkpoint !== null);
  const [earlier = null] = checkpoints;
  if (earlier?.phase === "finishing")
    throw new ImportFailed("the cut-over has begun; complete it with crema import --finish");
  const keys = (await countKeys(target)) - checkpoints.length;
  const copiedKeys = checkpoints.reduce(
    (sum, { phase, copiedKeys }) => sum + (phase === "copying" ? copiedKeys : 0),
    0,
  );
  return {
    earlier,
    keys,
    isResettable: earlier !== null && (earlier.phase !== "snapshot" || earlier.beganEmpty),
    isDisposable: keys === 0 || keys === copiedKeys,
  };
}

/** Begins an import with its first checkpoint. `resets`: the keys and checkpoints of an earlier import are deleted in the same commit. */
export async function beginImport(
  target: Client,
  initial: Partial<Checkpoint>,
  resets: boolean,
): Promise<CheckpointWriter> {
  const checkpoint = { ...INITIAL_CHECKPOINT, ...initial, evictions: await readEvictions(target) };
  const writer = await CheckpointWriter.claim(target, 0, checkpoint);
  // Half a collection of an interrupted import must not count as an existing key.
  const { partialKey } = writer.checkpoint;
  const cleanup = partialKey === null ? [] : [{ database: partialKey[0], args: ["DEL", partialKey[1]] }];
  await writer.commit(resets ? [{ database: 0, args: ["FLUSHALL"] }] : cleanup, checkpoint);
  return writer;
}
