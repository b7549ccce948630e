/**
 * Prints the software bill of materials of the built package, as CycloneDX. `npm sbom --omit dev` is not enough: it omits the bundled
 * packages, which are development dependencies, and also every runtime dependency that a development dependency uses too.
 * With the argument `executable`, it describes the last build of the executable instead.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { BUNDLED_LIST, DATABASE_LIBRARIES } from "./packages-inside.ts";

interface Component {
  readonly "bom-ref": string;
}

interface Bom {
  readonly metadata: { readonly component: Component };
  readonly components: readonly Component[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

interface Library {
  readonly name: string;
  readonly version: string;
  readonly repository: string;
}

interface LockFile {
  readonly packages: Readonly<
    Record<string, { readonly version: string; readonly dev?: boolean; readonly devOptional?: boolean }>
  >;
}

const readJson = <T>(file: string): T => JSON.parse(readFileSync(file, "utf8"));

const installed = Object.entries(readJson<LockFile>("package-lock.json").packages)
  .filter(([path, { dev, devOptional }]) => path !== "" && dev !== true && devOptional !== true)
  .map(([path, { version }]) => `${path.split("node_modules/").at(-1)}@${version}`);
const isExecutable = process.argv[2] === "executable";
const folders = isExecutable ? ["dist/executable/share/crema"] : ["lib", "lib/level"];
const bundled = folders.flatMap((folder) => readJson<string[]>(`${folder}/${BUNDLED_LIST}`));
const shipped = new Set(isExecutable ? bundled : [...installed, ...bundled]);

const argv = ["sbom", "--sbom-format", "cyclonedx", "--package-lock-only"];
const all: Bom = JSON.parse(execFileSync("npm", argv, { encoding: "utf8", maxBuffer: 2 ** 26 }));

const packages = [...shipped].sort().map((ref) => {
  const component = all.components.find((each) => each["bom-ref"] === ref);
  if (component === undefined) throw new Error(`${ref} is not in package-lock.json; run npm ci`);
  const properties = bundled.includes(ref) ? [{ name: "cdx:npm:package:bundled", value: "true" }] : [];
  return { ...component, scope: "required", properties };
});
const componentOf = ({ name, version, repository }: Library) => ({
  "bom-ref": `${name}@${version}`,
  type: "library",
  name,
  version,
  purl: `pkg:github/${repository}@${version}`,
});
const libraries = DATABASE_LIBRARIES.map(componentOf);
const runtime = isExecutable
  ? [componentOf({ name: "node", version: process.version, repository: "nodejs/node" })]
  : [];
const dependencies = all.dependencies
  .filter(({ ref }) => shipped.has(ref) || ref === all.metadata.component["bom-ref"])
  .map(({ ref, dependsOn }) => {
    const compiledIn = ref.startsWith("classic-level@") ? libraries.map((each) => each["bom-ref"]) : [];
    return { ref, dependsOn: [...dependsOn.filter((other) => shipped.has(other)), ...compiledIn] };
  });

process.stdout.write(
  `${JSON.stringify({ ...all, components: [...packages, ...libraries, ...runtime], dependencies }, null, 2)}\n`,
);
