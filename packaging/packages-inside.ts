/**
 * Packages whose code goes into this one, because they ask to run a script when they are installed: package managers refuse that, and warn
 * about it. Nothing is lost without the scripts: they look whether a binary has to be compiled, and those that nearly everybody needs come with
 * the package. LZ4 is inside as well, because it reads a file beside its code, and `@exodus/bytes`, because `require` cannot load it everywhere.
 */
import { appendFileSync, cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build, type Plugin } from "rolldown";

/** LevelDB. It stands in a folder of its own, for it looks for its binaries beside its code, and only nodes with a disk load it. */
export const DATABASE = "level";
const DATABASE_BINARIES = "node_modules/classic-level";
/** What is compiled into those binaries, with the versions that their headers declare. */
export const DATABASE_LIBRARIES = [
  {
    name: "LevelDB",
    version: "1.20",
    repository: "google/leveldb",
    licence: "deps/leveldb/leveldb-1.20/LICENSE",
  },
  { name: "Snappy", version: "1.1.4", repository: "google/snappy", licence: "deps/snappy/snappy/COPYING" },
] as const;
/** The file beside `LICENSES.txt` that lists each bundled package as `name@version`, for the bill of materials. */
export const BUNDLED_LIST = "bundled.json";

/** Whether the module `id` becomes part of the files that import it. */
export const isInside = (id: string): boolean => /^(msgpackr|lz4-wasm-nodejs|@exodus\/bytes)(\/|$)/.test(id);

/** Writes LevelDB into `folder`: its code as one file, and its binaries for every platform. */
export async function buildDatabase(folder: string): Promise<void> {
  await build({
    platform: "node",
    input: { index: DATABASE },
    output: { dir: folder, format: "cjs", comments: false },
    plugins: [licences(folder)],
  });
  cpSync(join(DATABASE_BINARIES, "prebuilds"), join(folder, "prebuilds"), { recursive: true });
  appendFileSync(join(folder, "LICENSES.txt"), databaseLicences());
  // Who has another platform names a folder with a binary in CLASSIC_LEVEL_PREBUILD, which is made of this name.
  const { name, version } = JSON.parse(readFileSync(join(DATABASE_BINARIES, "package.json"), "utf8"));
  writeFileSync(join(folder, "package.json"), `${JSON.stringify({ name, version, type: "commonjs" })}\n`);
}

/** Returns the licences of what is compiled into LevelDB's binaries. */
export function databaseLicences(): string {
  return DATABASE_LIBRARIES.map(
    ({ name, licence }) => `\n${name}\n\n${readFileSync(join(DATABASE_BINARIES, licence), "utf8")}`,
  ).join("");
}

/** Writes the licences of all packages that have become part of what is built into one file of `folder`. */
export function licences(folder: string): Plugin {
  return {
    name: "licences",
    writeBundle(_options, bundle) {
      const moduleIds = Object.values(bundle).flatMap((file) =>
        file.type === "chunk" ? file.moduleIds : [],
      );
      writeLicences(folder, moduleIds);
    },
  };
}

/** Writes the list of the packages to which `moduleIds` belong, and their licences followed by `further`, into `folder`. */
export function writeLicences(folder: string, moduleIds: readonly string[], further = ""): void {
  const paths = moduleIds.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []);
  const packages = [...new Set(paths)].sort();
  writeFileSync(join(folder, "LICENSES.txt"), packages.map(licenceOf).join("\n") + further);
  writeFileSync(join(folder, BUNDLED_LIST), `${JSON.stringify(packages.map(releaseOf))}\n`);
}

function releaseOf(path: string): string {
  const { name, version } = JSON.parse(readFileSync(join(path, "package.json"), "utf8"));
  return `${name}@${version}`;
}

function licenceOf(path: string): string {
  const files = readdirSync(path).filter((name) => /^licen[cs]e/i.test(name));
  const { name, license } = JSON.parse(readFileSync(join(path, "package.json"), "utf8"));
  // Some packages of the AWS SDK only name their licence, whose text is that of the others.
  if (files.length === 0 && license === "Apache-2.0") return `${name}\n\nLicence: Apache-2.0\n`;
  if (files.length === 0) throw new Error(`${path} has no licence`);
  return [name, ...files.map((file) => readFileSync(join(path, file), "utf8"))].join("\n\n");
}
