/** Decides which requests of a node join a batch, and seals the batches of all lanes once per turn. */
import type { ArgumentBytes, ArgumentEncoder } from "../../../foundation/base/argument-bytes.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { encodeQuery } from "../../../network/wire/query-codec.ts";
import { isKeyRead } from "../../../storage/replica/batched-requests.ts";
import { commandBytes, queryBytes } from "../../../storage/replica/request-limits.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { logOpSpec } from "../../../storage/shard/log-op-table.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { BatchContext, LaneBatches } from "./lane-batches.ts";
import type { BatchKind, RequestBatch } from "./request-batch.ts";

/** A request that carries more keys and values gains nothing from a batch. */
const REQUEST_BYTES_MAX = 32 * 1024;

export class Batcher implements BatchContext {
  readonly spares: RequestBatch[] = [];
  readonly onReplied: () => void;
  readonly #clock: Clock;
  readonly #beforeSending: (work: () => void) => void;
  #unsealed: LaneBatches[] = [];

  /** `beforeSending` runs its argument once, at the end of this turn but before its messages leave. */
  constructor(clock: Clock, beforeSending: (work: () => void) => void, onReplied: () => void) {
    this.#clock = clock;
    this.#beforeSending = beforeSending;
    this.onReplied = onReplied;
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  sealSoon(batches: LaneBatches): void {
    if (this.#unsealed.push(batches) === 1) this.#beforeSending(this.#sealAll);
  }

  /** Each of these returns whether the request has joined a batch. Otherwise nothing has happened. */
  write(batches: LaneBatches, command: LogOp, timeoutMs: number, sink: ReplySink): boolean {
    const isPlain = sink.overdue === undefined && sink.onAttempt === undefined;
    const batch = isPlain && isSmall(command) ? batches.begin("write") : null;
    if (batch === null) return false;
    try {
      logOpSpec(command).write(batch.writer, command);
    } catch (error) {
      batch.rollBack();
      throw error;
    }
    batches.commit(batch, timeoutMs, sink);
    return true;
  }

  read(batches: LaneBatches, query: Query, timeoutMs: number, sink: ReplySink): boolean {
    const batch = isKeyRead(query) && queryBytes(query) <= REQUEST_BYTES_MAX ? batches.begin("read") : null;
    if (batch === null) return false;
    try {
      encodeQuery(batch.writer, query);
    } catch (error) {
      batch.rollBack();
      throw error;
    }
    batches.commit(batch, timeoutMs, sink, query);
    return true;
  }

  encode(
    batches: LaneBatches,
    kind: BatchKind,
    encode: ArgumentEncoder,
    args: ArgumentBytes,
    timeoutMs: number,
    sink: ReplySink,
  ): boolean {
    const batch = batches.begin(kind);
    if (batch === null) return false;
    const isEncoded = encode(args, batch.writer);
    if (isEncoded) batches.commit(batch, timeoutMs, sink);
    else batch.rollBack();
    return isEncoded;
  }

  readonly #sealAll = (): void => {
    const unsealed = this.#unsealed;
    this.#unsealed = [];
    for (const batches of unsealed) batches.seal();
  };
}

/** Whether `command` is one of the frequent operations, and short when it is encoded. */
function isSmall(command: LogOp): boolean {
  switch (command.type) {
    case "set":
      return command.key.length + command.value.length <= REQUEST_BYTES_MAX;
    case "increment":
    case "expire":
    case "get-delete":
      return command.key.length <= REQUEST_BYTES_MAX;
    case "delete":
    case "call":
    case "run-script":
    case "transaction":
      return commandBytes(command) <= REQUEST_BYTES_MAX;
    default:
      return false;
  }
}
