/**
 * The main script of the executable. It chooses a program by the name under which the file was started, and runs it from the assets.
 * Programs load Node.js' own modules and other assets, and never a file. Only bytecode is prepared at build time, so every module still
 * computes its values anew in each process.
 */
import { basename } from "node:path";
import { getAsset, getAssetKeys, getRawAsset } from "node:sea";
import { Script } from "node:vm";
import type { Worker } from "node:worker_threads";
import { ADDON, CACHE_SUFFIX, FOLDER, LAUNCHER, SERVICES } from "./assets.ts";

/** The part of the experimental `node:vfs` that this file uses. */
interface VirtualFiles {
  writeFileSync(path: string, data: Uint8Array): void;
  mount(): string;
  unmount(): void;
}

const THREAD_ARGUMENT = "--crema-thread";
const assets = new Set(getAssetKeys());
const builtIn = (id: string): unknown => process.getBuiltinModule(id);
const bytesOf = (name: string): Buffer => Buffer.from(getRawAsset(name));

/** The build edits the sources to call these functions where the npm package uses files. */
const services = {
  readAsset: bytesOf,
  startThread(script: URL): Worker {
    const threads = process.getBuiltinModule("node:worker_threads");
    const argv = [THREAD_ARGUMENT, basename(script.pathname)];
    return new threads.Worker(getAsset(LAUNCHER, "utf8"), { eval: true, argv });
  },
  /** Returns the functions of LevelDB. The first use loads them, so a node without a disk does not. */
  level(): object {
    const get = (_: object, name: string): unknown =>
      Object.defineProperties(binding, Object.getOwnPropertyDescriptors(loadAddon()))[name];
    const binding: Record<string, unknown> = Object.create(new Proxy({}, { get }));
    return binding;
  },
};

const modules = new Map<string, { exports: unknown }>([
  [SERVICES, { exports: services }],
  ["module", { exports: { createRequire: () => load } }],
]);

function load(id: string): unknown {
  const name = id.replace(/^(\.\/|node:)/, "");
  const known = modules.get(name);
  if (known !== undefined) return known.exports;
  if (!assets.has(name)) return builtIn(id) ?? load.resolve(id);
  const module = { exports: {} };
  modules.set(name, module);
  const cache = `${name}${CACHE_SUFFIX}`;
  const script = new Script(getAsset(name, "utf8"), {
    filename: `crema:${name}`,
    cachedData: assets.has(cache) ? bytesOf(cache) : undefined,
  });
  script.runInThisContext()(module.exports, load, module, `${FOLDER}/${name}`, FOLDER);
  return module.exports;
}

load.resolve = (id: string): string => {
  if (assets.has(id)) return id;
  throw Object.assign(new Error(`the executable has no module ${id}`), { code: "MODULE_NOT_FOUND" });
};

let addon: object | null = null;

/** Node.js loads an add-on of a virtual file system from anonymous memory, so no folder has to be writable or executable. */
function loadAddon(): object {
  if (addon !== null) return addon;
  const vfs = builtIn("node:vfs") as { create(options: object): VirtualFiles };
  const files = vfs.create({ emitExperimentalWarning: false });
  files.writeFileSync(`/${ADDON}`, bytesOf(ADDON));
  const module = { exports: {} };
  // Mounting replaces `process.dlopen`.
  const folder = files.mount();
  try {
    process.dlopen(module, `${folder}/${ADDON}`);
  } catch (error) {
    const needs = "/proc must be mounted, and vm.memfd_noexec below 2";
    // The error has no `cause`, because a node reports only the innermost message.
    throw new Error(`cannot load LevelDB from memory (${needs}): ${(error as Error).message}`);
  } finally {
    files.unmount();
  }
  addon = module.exports;
  return addon;
}

function chooseProgram(): string {
  const [, , first, second = ""] = process.argv;
  if (first === THREAD_ARGUMENT && !process.getBuiltinModule("node:worker_threads").isMainThread)
    return second;
  // A parent process starts its child like Node.js: with flags of Node.js, the path of a program, and that program's arguments.
  const at = process.argv.findIndex((word, index) => index > 1 && !word.startsWith("--"));
  const path = process.argv[at] ?? "";
  if (process.connected && path.startsWith(`${FOLDER}/`)) {
    process.argv.splice(2, at - 1);
    return basename(path);
  }
  return basename(process.argv0) === "crema" ? "crema.js" : "crema-node.js";
}

load(chooseProgram());
