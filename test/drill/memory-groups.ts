/** Memory limits that the kernel enforces, with cgroup v1 or v2. Every group is a child of the one in which the drill was started. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const MOUNT = "/sys/fs/cgroup";
const PROBE_BYTES = 64 * 2 ** 20;

const read = (folder: string, file: string): string => readFileSync(join(folder, file), "utf8");
/** Writes a file of the kernel. It fails in an ordinary folder, because it creates no file. */
const write = (folder: string, file: string, value: string | number): void =>
  writeFileSync(join(folder, file), String(value), { flag: "r+" });
const processesIn = (folder: string): number[] =>
  read(folder, "cgroup.procs").split("\n").filter(Boolean).map(Number);

/** One group with a limit and without swap. */
export interface MemoryGroup {
  readonly folder: string;
  /** Returns the arguments with which `sh` enters the group and then becomes `command`. */
  shellArguments(command: readonly string[]): string[];
  /** Whether the kernel has killed a process of the group for memory. */
  hasKilled(): boolean;
  /** Removes the group, whose processes must have exited. */
  remove(): void;
}

/** Creates and removes the groups of one run. */
export class MemoryGroups {
  readonly #parent: string;
  readonly #isV1: boolean;
  readonly #folders = new Set<string>();
  /** The steps that restore the parent group, to be run in reverse. */
  readonly #undo: (() => void)[] = [];

  /** Throws unless the kernel kills a process that exceeds its limit. */
  constructor() {
    try {
      const own = read("/proc/self", "cgroup");
      const v1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(own)?.[1];
      const path = v1 ?? /^0::(.*)$/m.exec(own)?.[1];
      if (path === undefined) throw new Error("this process is in no memory cgroup");
      this.#isV1 = v1 !== undefined;
      this.#parent = join(MOUNT, this.#isV1 ? "memory" : "", path);
      if (!this.#isV1) this.#enableController();
      this.#probe();
    } catch (cause) {
      this.close();
      throw new Error(
        `memory limits cannot be enforced: ${cause instanceof Error ? cause.message : cause}\n` +
          "This needs Linux and write access to the cgroup. With cgroup v1, run it as root. With v2, begin the command with\n" +
          "  systemd-run --user --scope -p Delegate=yes",
        { cause },
      );
    }
  }

  create(name: string, limitBytes: number): MemoryGroup {
    const folder = this.#makeFolder(name);
    write(folder, this.#isV1 ? "memory.limit_in_bytes" : "memory.max", limitBytes);
    if (this.#isV1) write(folder, "memory.swappiness", 0);
    else if (existsSync(join(folder, "memory.swap.max"))) write(folder, "memory.swap.max", 0);
    return {
      folder,
      shellArguments: (command) => ["-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', folder, ...command],
      hasKilled: () =>
        /^oom_kill [1-9]/m.test(read(folder, this.#isV1 ? "memory.oom_control" : "memory.events")),
      remove: () => this.#remove(folder),
    };
  }

  close(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
    for (const folder of this.#folders) this.#remove(folder);
  }

  #makeFolder(name: string): string {
    const folder = join(this.#parent, `crema-drill-${process.pid}-${name}`);
    mkdirSync(folder);
    this.#folders.add(folder);
    return folder;
  }

  #remove(folder: string): void {
    if (this.#folders.delete(folder)) rmdirSync(folder);
  }

  /** Version 2 limits children only if their parent has no processes. The drill, npm and its shell therefore move to a child. */
  #enableController(): void {
    const parent = this.#parent;
    if (/\bmemory\b/.test(read(parent, "cgroup.subtree_control"))) return;
    const lineage = new Set<number>();
    for (
      let pid = process.pid;
      pid > 0;
      pid = Number(/^PPid:\s*(\d+)/m.exec(read(`/proc/${pid}`, "status"))?.[1])
    )
      lineage.add(pid);
    const members = processesIn(parent);
    if (members.some((pid) => !lineage.has(pid))) throw new Error(`other programs share ${parent}`);
    const leaf = this.#makeFolder("load");
    this.#undo.push(() => {
      for (const pid of processesIn(leaf)) write(parent, "cgroup.procs", pid);
    });
    for (const pid of members) write(leaf, "cgroup.procs", pid);
    write(parent, "cgroup.subtree_control", "+memory");
    this.#undo.push(() => write(parent, "cgroup.subtree_control", "-memory"));
  }

  /** Exceeds a small limit, because the files alone do not show that limits apply. */
  #probe(): void {
    const group = this.create("probe", PROBE_BYTES);
    const command = [process.execPath, "-e", `Buffer.alloc(${2 * PROBE_BYTES}, 1)`];
    const { stderr } = spawnSync("sh", group.shellArguments(command), {
      timeout: 30_000,
      killSignal: "SIGKILL",
    });
    if (!group.hasKilled()) throw new Error(`a process with twice its limit was not killed ${stderr}`);
    group.remove();
  }
}
