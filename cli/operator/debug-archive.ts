/**
 * The archive of `crema debug`: what the cluster says of itself, and a folder for each node. One node after the other is written, so that a
 * large fleet does not have to fit into memory.
 */

import { machineIdOf, machinesIn, workersWith } from "../../src/control/status/machine-status.ts";
import { labelsOf } from "../../src/control/status/node-labels.ts";
import type { ClusterStatus, MemberStatus } from "../../src/index.ts";
import { archivedProblems } from "../debug-fields.ts";
import { packageVersion } from "../package-version.ts";
import { PLAIN } from "../terminal/colours.ts";
import type { ClusterHttp } from "./cluster-http.ts";
import { examineNode, httpAddressOf, jsonFile, textFile } from "./debug-node.ts";
import { statusLines } from "./status-view.ts";
import { ARCHIVE_END, type ArchivedFile, archiveEntry } from "./ustar.ts";

/** Nodes that are asked at the same time. */
const AT_ONCE_MAX = 32;
const NAME_CHARACTERS_MAX = 64;

export interface DebugSource {
  readonly status: ClusterStatus;
  /** Where {@link status} came from: how an operator reaches a node may differ from how the others do. */
  readonly cluster: Pick<ClusterHttp, "address" | "credentials" | "trust">;
}

/** What became of one node. */
export interface ExaminedNode {
  readonly nodeId: string;
  readonly name: string;
  readonly address: string;
  /** In the archive. */
  readonly folder: string;
  /** In sentences; empty: it has told everything. */
  readonly missing: readonly string[];
  readonly answered: boolean;
}

/** The archive in pieces, below a folder called `root`. `onExamined` hears of each node in turn. */
export async function* debugArchive(
  root: string,
  { status, cluster }: DebugSource,
  onExamined: (node: ExaminedNode) => void,
): AsyncGenerator<Uint8Array> {
  const nowMs = Date.now();
  const entry = ({ path, contents }: ArchivedFile): Uint8Array =>
    archiveEntry({ path: `${root}/${path}`, contents }, nowMs);
  const labels = labelsOf(status);
  const examined: ExaminedNode[] = [];

  yield entry(
    textFile("status.txt", statusLines({ ...status, problemList: archivedProblems(status) }, PLAIN)),
  );
  yield entry(jsonFile("status.json", status));
  const examine = async (member: MemberStatus) => {
    const isAsked = workersWith(status.members, member.nodeId).includes(status.nodeId);
    const address = isAsked ? cluster.address : httpAddressOf(member);
    return { member, ...(await examineNode(member, address, cluster.credentials, cluster.trust)) };
  };
  const firsts = machinesIn(status.members).map(({ first }) => first);
  const machines = status.members.filter((member) => member.worker === undefined || firsts.includes(member));
  for await (const { member, files, missing } of inOrder(machines, AT_ONCE_MAX, examine)) {
    const { nodeId, name } = member;
    const folder = `${fileName(name === "" ? member.address : name)}-${labels.shortId(machineIdOf(member))}`;
    const gaps = missing.length === 0 ? [] : [textFile("missing.txt", missing)];
    for (const file of [...files, ...gaps]) yield entry({ ...file, path: `${folder}/${file.path}` });
    const node = { nodeId, name, address: member.address, folder, missing, answered: files.length > 0 };
    examined.push(node);
    onExamined(node);
  }
  yield entry(textFile("README.txt", explanation({ status, cluster }, examined, nowMs)));
  yield ARCHIVE_END;
}

/** What `work` makes of each of `items`, in their order, while it is at work on `atOnceMax` of them. It must not reject. */
async function* inOrder<Item, Result>(
  items: readonly Item[],
  atOnceMax: number,
  work: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: Promise<Result>[] = [];
  for (const item of items) {
    running.push(work(item));
    const [first] = running;
    if (first === undefined || running.length < atOnceMax) continue;
    yield await first;
    running.shift();
  }
  for (const result of running) yield await result;
}

/** `text` as a part of a path that every system takes. */
export function fileName(text: string): string {
  return text
    .replaceAll(/[^\w.-]+/g, "-")
    .replace(/^[.-]+/, "")
    .slice(0, NAME_CHARACTERS_MAX);
}

function explanation(
  { status, cluster }: DebugSource,
  nodes: readonly ExaminedNode[],
  nowMs: number,
): readonly string[] {
  const width = Math.max(...nodes.map(({ folder }) => folder.length), 0);
  return [
    `Collected by 'crema debug' ${packageVersion()} through ${cluster.address} on ${new Date(nowMs).toISOString()},`,
    status.clusterId === null ? "from a node without a cluster." : `from cluster ${status.clusterId}.`,
    "",
    "It contains no keys, values or secrets. It does contain settings, and names and addresses of machines and clients.",
    "",
    `status.txt, status.json  cluster status as seen by node ${status.nodeId}`,
    "",
    "The directory of each node contains, where available:",
    "log.txt                  recent log lines since the node started",
    "details.txt              elections, voter changes and checkpoints, on the same clock",
    "slow-requests.txt        slow Redis commands, without arguments",
    "process.json             release, system and settings",
    "metrics.txt              metrics with their descriptions",
    "status.json              cluster status as seen by this node",
    "missing.txt              what could not be collected, and why",
    "",
    ...nodes.map(({ folder, missing }) => `${folder.padEnd(width)}  ${missing.join("; ") || "complete"}`),
  ];
}
