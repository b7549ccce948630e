import type { ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { Growth } from "../../storage/shard/growth.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { decodeSessionOp } from "../../storage/shard-codec/log-op-codec.ts";

/** A session command, or a batch of them, that asks for admission. It is decoded only if that matters. */
export class Write {
  readonly shard: ShardId;
  readonly cache: CacheMachine;
  readonly encoded: Uint8Array;
  /** @see WriteCost.logBytes */
  readonly logBytes: number;
  #op: LogOp | undefined;
  #growth: Growth | undefined;

  constructor(shard: ShardId, cache: CacheMachine, encoded: Uint8Array, logBytes: number) {
    this.shard = shard;
    this.cache = cache;
    this.encoded = encoded;
    this.logBytes = logBytes;
  }

  get op(): LogOp {
    this.#op ??= decodeSessionOp(new ByteReader(this.encoded), this.encoded).command;
    return this.#op;
  }

  get growth(): Growth {
    this.#growth ??= this.cache.growthOf(this.op);
    return this.#growth;
  }
}
