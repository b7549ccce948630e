/**
 * A machine of a simulated fleet: what stays when the process on it ends.
 */

import type { StoreFormat } from "../consensus/log-store/log-store.ts";
import type { NodePorts } from "../control/node/node-ports.ts";
import type { Address } from "../foundation/base/address.ts";
import type { VersionRange } from "../foundation/base/cluster-version.ts";
import type { SeedProvider } from "../foundation/config/seed-provider.ts";
import type { Whereabouts } from "../foundation/ports/machine.ts";
import type { NoteFile } from "../foundation/ports/note-file.ts";
import type { WorkerContext } from "../foundation/ports/worker.ts";
import type { Life } from "./life.ts";
import type { VirtualDisk } from "./virtual-disk.ts";
import type { ProcessClockOptions } from "./virtual-process.ts";

export interface FleetLife extends Life {
  readonly host: Machine;
  /** It is the node that its disk told of. */
  readonly isBack: boolean;
  /** Asked to leave; it ends by itself. */
  leaving: boolean;
}

/** A place where processes run, one after the other. */
export interface Machine {
  readonly number: number;
  /** What others have as a seed: leads to the machine wherever it is, as a name does. It looks like the first address. */
  name: Address;
  /** Where its next life listens. */
  address: Address;
  /** The process that runs or is paused here now. */
  life: FleetLife | null;
  lives: number;
  /** Nothing will run here any more: the machine is gone, or its node has left. */
  lost: boolean;
  /** null in a world without disks. Outlives every process; replaced when what is on it is worth nothing any more. */
  disk: VirtualDisk | null;
  /** Lasts as long as the disk, or without one as long as the process. */
  notes: NoteFile;
  /** The cluster version that a program must speak to open the disk. */
  format: number;
  /** What the program there speaks; undefined: that of the program at hand. */
  speaks: VersionRange | undefined;
  /** The name on its command line. Without one, each node has the name of its life. */
  nodeName?: string | undefined;
  /** The seed providers on its command line. */
  seedProviders?: readonly SeedProvider[];
  /** Set if this is the place of one worker of a larger machine. */
  worker?: WorkerContext | undefined;
  /** Its processes are started with weight 0. */
  isWithoutData?: boolean;
  /** Its processes are started without a data directory, until their cluster needs one. */
  hasNoDirectory?: boolean;
  /** Where a process without a data directory remembers its cluster. Absent: it forgets it. */
  formerCluster?: NoteFile;
  /** @see NodePorts.machineId */
  machineId?: string;
  /** The data directories that its nodes would leave behind by founding a cluster. */
  unusedDirectories?: readonly string[];
  /** How its clocks go; obeyed by lives that begin afterwards. */
  clocks: ProcessClockOptions;
}

/** The release of the program on `machine`, and what the disk there says of itself. */
export function releaseOn(machine: Machine): Partial<Pick<NodePorts, "speaks" | "format">> {
  const { speaks } = machine;
  if (speaks === undefined) return {};
  const format: StoreFormat = {
    get version() {
      return machine.format;
    },
    raise: async (version) => {
      machine.format = version;
    },
  };
  return { speaks, format };
}

export function whereaboutsOf(machine: Machine): Whereabouts {
  return { look: () => ({ host: machine.address.host, problem: null }) };
}
