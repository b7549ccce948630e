/** Optional fields of `prepare` and `commit`. They need `SINCE.largeTransactions`. */
import type { FieldReader, FieldWriter } from "../../base/field-codec.ts";

/** The longest extra time that a transaction can get for its size. */
export const EXTRA_MS_MAX = 600_000;

/** Names the pieces of a staged part. */
export interface StagedRef {
  readonly id: number;
  readonly pieces: number;
}

export interface PartOptions {
  /** How much longer than usual leaders wait before they finish the transaction in place of a living coordinator. */
  readonly extraMs: number;
  /** The shard refuses the part with the error of a limit, if one of its steps would exceed it. From `SINCE.completeRollback` a part that writes is checked in any case. */
  readonly checksLimits: boolean;
  /** Steps that follow those of the part. Its conditions name all their keys. If they are incomplete, the conditions count as failed. */
  readonly staged: StagedRef | null;
}

export const NO_PART_OPTIONS: PartOptions = Object.freeze({ extraMs: 0, checksLimits: false, staged: null });

/** The field for an operation. It is left out if all options have their defaults, so that earlier releases can read the operation. */
export function optionsField(given: Partial<PartOptions>): { readonly options?: PartOptions } {
  const options = { ...NO_PART_OPTIONS, ...given };
  return options.extraMs > 0 || options.checksLimits || options.staged !== null ? { options } : {};
}

export function writeOptions(writer: FieldWriter, { extraMs, checksLimits, staged }: PartOptions): void {
  writer.varint(Math.min(EXTRA_MS_MAX, Math.ceil(extraMs)));
  writer.bool(checksLimits);
  writer.bool(staged !== null);
  if (staged === null) return;
  writer.varint(staged.id);
  writer.varint(staged.pieces);
}

export function readOptions(reader: FieldReader): PartOptions {
  return {
    extraMs: Math.min(EXTRA_MS_MAX, reader.varint()),
    checksLimits: reader.bool(),
    staged: reader.bool() ? { id: reader.varint(), pieces: reader.varint() } : null,
  };
}
