/**
 * `crema debug`: what a maintainer needs to look into a trouble, from all nodes, in one file.
 */
import { basename } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { isStandardOutput, openTarget } from "../backup/backup-target.ts";
import { bytesText } from "../backup/transfer-view.ts";
import { archivedStatus } from "../debug-fields.ts";
import { counted } from "../sim/figures.ts";
import { coloursFor } from "../terminal/colours.ts";
import { UsageError } from "../usage-error.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";
import { debugArchive, type ExaminedNode, fileName } from "./debug-archive.ts";
import { writeOutcome } from "./outcome.ts";

export const debugCommand: OperatorCommand = {
  name: "debug",
  usage: "",
  meaning: "collect logs, settings and metrics of all nodes for a bug report, without keys or values",
  flags: [
    { name: "out", meaning: "where to write the archive; - for standard output", placeholder: "file" },
    { name: "force", meaning: "replace an existing file", placeholder: null },
    JSON_FLAG,
  ],
  examples: [["$0 debug --out trouble.tgz", "write an archive to attach to a bug report"]],
  async run(given, { cluster, colours, stdout }) {
    const { out, force } = given.flags;
    if (out === undefined) throw new UsageError("debug needs --out file");
    // What is said must not stand between what is archived.
    const [told, inColours] = isStandardOutput(out)
      ? [process.stderr, coloursFor(process.stderr)]
      : [stdout, colours];
    const file = await openTarget(out, force !== undefined, "archive");
    try {
      const status = archivedStatus(await cluster.status());
      const nodes: ExaminedNode[] = [];
      const archive = debugArchive(folderOf(out), { status, cluster }, (node) => nodes.push(node));
      await pipeline(archive, createGzip(), async (packed: AsyncIterable<Uint8Array>) => {
        for await (const bytes of packed) await file.write(bytes);
      });
      const fileBytes = file.length;
      await file.commit();
      const answers = nodes.filter(({ answered }) => answered).length;
      const gaps = nodes.flatMap(({ folder, missing }) =>
        missing.map((what) => `\n${inColours.yellow(`warning: ${folder}: ${what}`)}`),
      );
      writeOutcome(
        given,
        { stdout: told },
        { file: out, fileBytes, nodes },
        `${answers} of ${counted(nodes.length, "node")} responded: wrote ${bytesText(fileBytes)} to ${out}${gaps.join("")}`,
      );
      return 0;
    } finally {
      await file.close();
    }
  },
};

/** The archive's one folder is called like its file. */
function folderOf(out: string): string {
  const name = isStandardOutput(out) ? "" : basename(out).replace(/\.(tgz|tar\.gz)$/i, "");
  return fileName(name) || "crema-debug";
}
