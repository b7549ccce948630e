/**
 * Build steps that let the package run where programs put it: inside another bundle, which has no files beside it and perhaps no
 * `import.meta`, and under test runners that fake the timers.
 */
import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { InputOptions, Plugin } from "rolldown";

const REAL_TIMERS = resolve("packaging/real-timers.ts");
const TIMER_GLOBALS = [
  "setTimeout",
  "clearTimeout",
  "setInterval",
  "clearInterval",
  "setImmediate",
  "clearImmediate",
  "performance",
  "queueMicrotask",
];

/** Replaces the global timers by those of `real-timers.ts`, and writes the release into the code. */
export const PORTABLE_GLOBALS: NonNullable<InputOptions["transform"]> = {
  inject: Object.fromEntries(TIMER_GLOBALS.map((name) => [name, [REAL_TIMERS, name]])),
  define: { PACKAGED_VERSION: JSON.stringify(JSON.parse(readFileSync("package.json", "utf8")).version) },
};

/** Has each of `entries` load the real timers at once. Most code is loaded at its first use, when they may be fake already. */
export function earlyTimers(entries: readonly string[]): Plugin {
  const ids = new Set(entries.map((entry) => resolve(entry)));
  return {
    name: "early-timers",
    transform(code, id) {
      if (id === REAL_TIMERS) return { code, moduleSideEffects: "no-treeshake" };
      return ids.has(id) ? `import ${JSON.stringify(REAL_TIMERS)};\n${code}` : null;
    },
  };
}

/** Puts the WebAssembly of LZ4 into the code that loads it, still at the first use. */
export function inlineLz4(): Plugin {
  return {
    name: "inline-lz4",
    transform(code, id) {
      if (id === resolve("src/foundation/encoding/lz4.ts"))
        return replaced(code, "createRequire(import.meta.url)(", "require(");
      if (!id.endsWith("lz4_wasm_nodejs.js")) return null;
      const name = "lz4_wasm_nodejs_bg.wasm";
      const wasm = readFileSync(join(dirname(id), name), "base64");
      // A `require` of Node.js' own modules would need `import.meta.url` again.
      const edits = [
        ["const { TextDecoder } = require(`util`);", ""],
        [`const path = require('path').join(__dirname, '${name}');`, ""],
        ["require('fs').readFileSync(path)", `Buffer.from("${wasm}", "base64")`],
      ] as const;
      return edits.reduce((text, [from, to]) => replaced(text, from, to), code);
    },
  };
}

/** Replaces the first `from` in `code`, and fails the build if there is none. */
export function replaced(code: string, from: string, to: string): string {
  if (!code.includes(from)) throw new Error(`the build edits code that no longer contains ${from}`);
  return code.replace(from, () => to);
}
