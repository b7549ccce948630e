/**
 * The users and configuration values that belong to the cluster. They are part of the cluster map, so the system group orders their
 * changes, durable nodes store them, and a new node receives them with the map that admits it. This module treats the values as opaque.
 * They include password hashes: a client is sent only the placement rules and the cluster's ancestors.
 */
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";

/** `user` holds ACL rules by user name, and `config` values by parameter. For the rest see `restore-state.ts` and `rule-state.ts`. */
export type SettingKind = "user" | "config" | "restore" | "placement";

/** The cluster's settings by kind and name. Names and values are binary strings. */
export interface SharedSettings extends Readonly<Record<SettingKind, ReadonlyMap<string, string>>> {
  /** A counter that rises by one with every change. */
  readonly version: number;
}

export interface SettingChange {
  readonly kind: SettingKind;
  readonly name: string;
  /** The new value, or null to remove the entry. */
  readonly value: string | null;
}

/** Every copy of the cluster map carries the settings, so their size is limited. */
export const SHARED_SETTINGS_BYTES_MAX = 256 * 1024;
export const SHARED_SETTINGS_MAX = 1_000;

export const NO_SHARED_SETTINGS: SharedSettings = Object.freeze({
  version: 0,
  user: new Map<string, string>(),
  config: new Map<string, string>(),
  restore: new Map<string, string>(),
  placement: new Map<string, string>(),
});

const KINDS: readonly SettingKind[] = ["user", "config", "restore", "placement"];

/** Returns a copy of `settings` with `changes` applied, or `settings` itself if nothing changes. */
export function withChanges(settings: SharedSettings, changes: readonly SettingChange[]): SharedSettings {
  if (changes.every(({ kind, name, value }) => (settings[kind].get(name) ?? null) === value)) return settings;
  const next = {
    version: settings.version + 1,
    user: new Map(settings.user),
    config: new Map(settings.config),
    restore: new Map(settings.restore),
    placement: new Map(settings.placement),
  };
  for (const { kind, name, value } of changes) {
    if (value === null) next[kind].delete(name);
    else next[kind].set(name, value);
  }
  return next;
}

/** Returns an error message if `entries` are too many or too large, and otherwise null. */
export function sizeRefusal(entries: readonly SettingChange[]): string | null {
  const bytes = entries.reduce((sum, { name, value }) => sum + name.length + (value?.length ?? 0), 0);
  return entries.length > SHARED_SETTINGS_MAX || bytes > SHARED_SETTINGS_BYTES_MAX
    ? `a cluster holds at most ${SHARED_SETTINGS_MAX} users and settings, of ${SHARED_SETTINGS_BYTES_MAX} bytes in total`
    : null;
}

export function entriesOf(settings: SharedSettings): readonly SettingChange[] {
  return KINDS.flatMap((kind) => [...settings[kind]].map(([name, value]) => ({ kind, name, value })));
}

export function writeSettings(writer: ByteWriter, settings: SharedSettings): void {
  writer.varint(settings.version);
  writeChanges(writer, entriesOf(settings));
}

/** Decodes the settings. Throws `WireError` on malformed input. */
export function readSettings(reader: ByteReader): SharedSettings {
  const version = reader.varint();
  return { ...withChanges(NO_SHARED_SETTINGS, readChanges(reader)), version };
}

export function writeChanges(writer: ByteWriter, changes: readonly SettingChange[]): void {
  writer.varint(changes.length);
  for (const { kind, name, value } of changes) {
    writer.u8(KINDS.indexOf(kind));
    writer.latin1(name);
    writer.bool(value !== null);
    if (value !== null) writer.latin1(value);
  }
}

/** Decodes a list of changes. Throws `WireError` on malformed input. */
export function readChanges(reader: ByteReader): readonly SettingChange[] {
  return Array.from({ length: reader.count(3, SHARED_SETTINGS_MAX) }, () => ({
    kind: KINDS[reader.u8()] ?? reader.fail("unknown kind of setting"),
    name: reader.latin1(SHARED_SETTINGS_BYTES_MAX),
    value: reader.bool() ? reader.latin1(SHARED_SETTINGS_BYTES_MAX) : null,
  }));
}
