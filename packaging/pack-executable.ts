/**
 * `npm run pack:executable -- [FOLDER]`: writes `crema-<version>-<platform>-<arch>.tar.gz` and its checksum. The archive is laid out like
 * `/usr/local`, and stays unpacked in `dist/executable`. With `--no-archive`, only that folder is written.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { buildExecutable, PLATFORM } from "./executable/build.ts";
import { databaseLicences, writeLicences } from "./packages-inside.ts";

const ROOT = "dist/executable";
const SHARED = join(ROOT, "share/crema");

const isUnpackedOnly = process.argv[2] === "--no-archive";
const folder = isUnpackedOnly ? "." : resolve(process.argv[2] ?? ".");
mkdirSync(folder, { recursive: true });
rmSync(ROOT, { recursive: true, force: true });
for (const each of [join(ROOT, "bin"), SHARED]) mkdirSync(each, { recursive: true });

const moduleIds = await buildExecutable(resolve(ROOT, "bin/crema-node"));
symlinkSync("crema-node", join(ROOT, "bin/crema"));
cpSync("examples/systemd", SHARED, { recursive: true });
cpSync("LICENSE", join(SHARED, "LICENSE"));
writeLicences(SHARED, moduleIds, `${databaseLicences()}\nNode.js ${process.version}\n\n${licenceOfNode()}`);

if (!isUnpackedOnly) {
  const { version } = JSON.parse(readFileSync("package.json", "utf8"));
  const name = `crema-${version}-${PLATFORM}.tar.gz`;
  const archive = join(folder, name);
  // The archive names no folder that exists on a machine, so unpacking it changes neither the owner nor the mode of one.
  const members = ["bin/crema-node", "bin/crema", "share/crema"];
  const owner = ["--owner=0", "--group=0", "--numeric-owner", "--mode=a+rX,go-w"];
  execFileSync("tar", ["-czf", archive, ...owner, "-C", ROOT, ...members], { stdio: "inherit" });
  const sum = createHash("sha256").update(readFileSync(archive)).digest("hex");
  writeFileSync(`${archive}.sha256`, `${sum}  ${name}\n`);
  process.stdout.write(`${name}\n`);
}

/** Every release of Node.js has its licence beside `bin`, but a machine may have only a copy of the binary. */
function licenceOfNode(): string {
  const file = join(process.execPath, "../../LICENSE");
  if (existsSync(file)) return readFileSync(file, "utf8");
  process.emitWarning(
    `${file} is missing, so the archive only refers to the licence of Node.js: do not distribute it`,
  );
  return `See https://github.com/nodejs/node/blob/${process.version}/LICENSE\n`;
}
