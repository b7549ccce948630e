/** Decides which requests of a node join a batch, and seals the batches of all lanes once per turn. */

import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { logOpSpec } from "../../../storage/shard/log-op-table.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import { encodeQuery } from "../../../storage/shard-codec/query-codec.ts";
import { isGet, isKeyRead } from "../../replica/batched-requests.ts";
import { commandBytes, queryBytes } from "../../replica/request-limits.ts";
import type { BatchContext, BatchLane, OpenBatches } from "./open-batches.ts";
import type { BatchBuffer } from "./request-batch.ts";

/** A request that carries more keys and values gains nothing from a batch. */
const REQUEST_BYTES_MAX = 32 * 1024;

export class Batcher implements BatchContext {
  readonly spareBuffers: BatchBuffer[] = [];
  readonly #clock: Clock;
  readonly #beforeSending: (work: () => void) => void;
  #unflushed: BatchLane[] = [];

  /** `beforeSending` runs its argument once, at the end of this turn but before its messages leave. */
  constructor(clock: Clock, beforeSending: (work: () => void) => void) {
    this.#clock = clock;
    this.#beforeSending = beforeSending;
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  flushSoon(lane: BatchLane): void {
    if (this.#unflushed.push(lane) === 1) this.#beforeSending(this.#flushAll);
  }

  /** Adds `command` to an open batch. Returns false, with no effect, if it has to be added singly. */
  write(batches: OpenBatches, command: LogOp, timeoutMs: number, sink: ReplySink): boolean {
    const isPlain = sink.overdue === undefined && isSmall(command);
    return isPlain && batches.add("write", writeCommand, command, timeoutMs, sink, command);
  }

  /** Adds a read to an open batch. Returns false, with no effect, if it has to be added singly. */
  read(
    batches: OpenBatches,
    isLinearizable: boolean,
    query: Query,
    timeoutMs: number,
    sink: ReplySink,
  ): boolean {
    const fits =
      (isLinearizable ? isKeyRead(query) : isGet(query.type)) && queryBytes(query) <= REQUEST_BYTES_MAX;
    return (
      fits && batches.add(isLinearizable ? "read" : "local-read", writeQuery, query, timeoutMs, sink, query)
    );
  }

  readonly #flushAll = (): void => {
    const lanes = this.#unflushed;
    this.#unflushed = [];
    for (const lane of lanes) lane.flush();
  };
}

function writeCommand(command: LogOp, to: ByteWriter): true {
  logOpSpec(command).write(to, command);
  return true;
}

function writeQuery(query: Query, to: ByteWriter): true {
  encodeQuery(to, query);
  return true;
}

/** Whether `command` is one of the frequent operations, and short when it is encoded. */
function isSmall(command: LogOp): boolean {
  switch (command.type) {
    case "set":
      return command.key.length + command.value.length <= REQUEST_BYTES_MAX;
    case "increment":
    case "expire":
    case "get-delete":
    case "delete-if-version":
    case "take-tokens":
      return command.key.length <= REQUEST_BYTES_MAX;
    case "delete":
    case "call":
    case "run-script":
    case "transaction":
      return commandBytes(command) <= REQUEST_BYTES_MAX;
    case "acquire-lock":
      return command.name.length <= REQUEST_BYTES_MAX;
    case "renew-lock":
    case "release-lock":
    case "renew-lease":
      return true;
    default:
      return false;
  }
}
