/** An IP address of a machine. */
export interface MachineAddress {
  readonly host: string;
  /** Whether the address belongs to an interface that other machines cannot reach, such as loopback. */
  readonly isInternal: boolean;
}

/** The host names and current addresses of the machine that a node runs on. */
export interface Machine {
  /** The machine's own host names, in lower case. Other machines may know it by different ones. */
  readonly names: readonly string[];
  addresses(): readonly MachineAddress[];
}

/** How much data a process can hold, in accounted bytes (`store/memory-cost.ts`). */
export interface DataBounds {
  /** The limit on V8's heap, where large collections and eventual keyspaces lie. */
  readonly heapBytes: number;
  /** The limit for all data, on and off the heap. */
  readonly allBytes: number;
}

/** Provides the address at which other machines reach this one. It may change while a node runs. */
export interface Whereabouts {
  /** Returns the current address. It is called every two seconds, so it must be cheap. */
  look(): {
    readonly host: string;
    /** A message that explains why the machine is unreachable at `host`, or null if no problem is known. */
    readonly problem: string | null;
  };
}

/** The memory from which a node has derived its limit. */
export interface MemoryClaim {
  /** An id of the machine or control group, which is equal for all processes that share its memory. */
  readonly pool: string;
  /** The part of the pool that the node needs when it is full, from 0 to 1. */
  readonly share: number;
}
