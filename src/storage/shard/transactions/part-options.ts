/** Optional fields of `prepare` and `commit`. */
import type { FieldReader, FieldWriter } from "../../../foundation/base/field-codec.ts";

/** The longest extra time that a transaction can get for its size. */
export const EXTRA_MS_MAX = 600_000;

/** Names the pieces of a staged part. */
export interface StagedRef {
  readonly id: number;
  readonly pieces: number;
}

export interface PartOptions {
  /** How much longer than usual leaders wait before they finish the transaction in place of a live coordinator. */
  readonly extraMs: number;
  /** The shard refuses the part with the error of a limit, if one of its steps would exceed it. From `STORED_SINCE.completeRollback` a part that writes is checked in any case. */
  readonly checksLimits: boolean;
  /** A full node admits the part within its reserve, because the transaction removes or moves data before it adds any. Needs `STORED_SINCE.removalsAtLimit`. */
  readonly usesReserve: boolean;
  /** Long strings, and steps that follow those of the part and whose keys its conditions name. If pieces are missing, the conditions count as failed. */
  readonly staged: StagedRef | null;
}

export const NO_PART_OPTIONS: PartOptions = Object.freeze({
  extraMs: 0,
  checksLimits: false,
  usesReserve: false,
  staged: null,
});

/** Bits of the byte that holds the flags. */
const CHECKS_LIMITS = 1;
const USES_RESERVE = 2;

/** The field for an operation. It is left out if all options have their defaults. */
export function optionsField(
  given: Partial<PartOptions>,
  staged = given.staged ?? null,
): { readonly options?: PartOptions } {
  const { extraMs = 0, checksLimits = false, usesReserve = false } = given;
  return extraMs > 0 || checksLimits || usesReserve || staged !== null
    ? { options: { extraMs, checksLimits, usesReserve, staged } }
    : {};
}

export function writeOptions(
  writer: FieldWriter,
  { extraMs, checksLimits, usesReserve, staged }: PartOptions,
): void {
  writer.varint(Math.min(EXTRA_MS_MAX, Math.ceil(extraMs)));
  writer.u8((checksLimits ? CHECKS_LIMITS : 0) | (usesReserve ? USES_RESERVE : 0));
  writer.bool(staged !== null);
  if (staged === null) return;
  writer.varint(staged.id);
  writer.varint(staged.pieces);
}

export function readOptions(reader: FieldReader): PartOptions {
  const extraMs = Math.min(EXTRA_MS_MAX, reader.varint());
  const flags = reader.u8();
  if (flags > (CHECKS_LIMITS | USES_RESERVE)) reader.fail(`part with unknown flags ${flags}`);
  return {
    extraMs,
    checksLimits: (flags & CHECKS_LIMITS) !== 0,
    usesReserve: (flags & USES_RESERVE) !== 0,
    staged: reader.bool() ? { id: reader.varint(), pieces: reader.varint() } : null,
  };
}
