/**
 * The cluster map behind the face a Raft group drives. The batch framing (stamp, count, commands) is the same as that of
 * the shards; what a command means is the map machine's affair.
 */

import type { SnapshotSink, SnapshotSource, StateMachine } from "../../consensus/host/state-machine.ts";
import type { LogIndex } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { decodeMap, decodeMapCommand, encodeMap, encodeMapCommand } from "./cluster-codec.ts";
import type { ClusterMap } from "./cluster-map.ts";
import type { MapCommand } from "./map-command.ts";
import { MapMachine, type MapResult } from "./map-machine.ts";

export class SystemMachine implements StateMachine<MapResult> {
  readonly #machine: MapMachine;
  readonly sizeBytes = 0;
  #timeMs = 0;
  /** Called after an entry changed the map, or a snapshot replaced it. */
  onMap: ((map: ClusterMap) => void) | null = null;

  /** `initial` is what the system group was founded with; null for a replica that a leader will fill. */
  constructor(initial: ClusterMap | null) {
    this.#machine = new MapMachine(initial);
  }

  /** null until a leader has filled this replica. */
  get map(): ClusterMap | null {
    return this.#machine.map;
  }

  get timeMs(): number {
    return this.#timeMs;
  }

  apply(_index: LogIndex, data: Uint8Array): readonly MapResult[] {
    const reader = new ByteReader(data);
    const stampMs = reader.f64();
    if (stampMs > this.#timeMs) this.#timeMs = stampMs;
    const before = this.map;
    const results: MapResult[] = [];
    for (let rest = reader.varint(); rest > 0; rest--) {
      results.push(this.#machine.apply(decodeMapCommand(reader.bytes())));
    }
    if (this.map !== null && this.map !== before) this.onMap?.(this.map);
    return results;
  }

  beginSnapshot(): SnapshotSource {
    let rest: Uint8Array | null = this.map === null ? null : encodeMap(this.map);
    return {
      next: (maxBytes) => {
        if (rest === null) return null;
        const slice = rest.subarray(0, maxBytes);
        rest = slice.length === rest.length ? null : rest.subarray(maxBytes);
        return slice;
      },
      close: () => {
        rest = null;
      },
    };
  }

  beginRestore(): SnapshotSink {
    const slices: Uint8Array[] = [];
    let arrived: ClusterMap | null = null;
    return {
      write: (slice) => void slices.push(new Uint8Array(slice)),
      finish: () => {
        arrived = decodeMap(joined(slices));
      },
      install: () => {
        if (arrived === null) return;
        this.#machine.restore(arrived);
        this.onMap?.(arrived);
      },
    };
  }
}

/** The data of a log entry that holds only `command`, and leaves the machine's time as it is. */
export function systemEntry(command: MapCommand): Uint8Array {
  const writer = new ByteWriter(256);
  writer.f64(0);
  writer.varint(1);
  writer.bytes(encodeMapCommand(command));
  return writer.take();
}

function joined(slices: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(slices.reduce((sum, slice) => sum + slice.length, 0));
  let at = 0;
  for (const slice of slices) {
    whole.set(slice, at);
    at += slice.length;
  }
  return whole;
}
