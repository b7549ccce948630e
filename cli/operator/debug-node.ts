/**
 * What one node tells a maintainer, as files that people can read, and why some are missing.
 */

import { workersWith } from "../../src/control/status/machine-status.ts";
import {
  describeEvent,
  formatAddress,
  type MemberStatus,
  type NodeEvent,
  parseAddress,
} from "../../src/index.ts";
import { archivedProcess, archivedStatus } from "../debug-fields.ts";
import { eventLevel } from "../event-level.ts";
import type { Credentials } from "./credentials.ts";
import { failureText } from "./first-living.ts";
import { ExchangeFailed, exchange, type HttpRequest } from "./http-exchange.ts";
import type { ArchivedFile } from "./ustar.ts";

/** For each question. A node in trouble may be slow. */
const TIMEOUT_MS = 10_000;

export interface NodeFindings {
  /** Paths within the folder of the node. */
  readonly files: readonly ArchivedFile[];
  /** In sentences; empty: it has told everything. */
  readonly missing: readonly string[];
}

/** `GET /debug`. A newer node may tell more. */
interface ProcessFacts {
  readonly nodeId: string;
  readonly worker?: number;
  readonly otherWorkers?: readonly ProcessFacts[];
  readonly log?: readonly LogLine[];
  readonly events?: readonly ({ readonly time: string } & NodeEvent)[];
  readonly slowRequests?: readonly SlowRequest[];
}

interface LogLine {
  readonly time: string;
  readonly level: string;
  readonly message: string;
}

interface SlowRequest {
  readonly time: string;
  readonly command: string;
  readonly tookMs: number;
  readonly address: string;
}

/** Where others reach the HTTP port of `member`; null when it has none, or it is not known. */
export function httpAddressOf({ address, httpPort }: MemberStatus): string | null {
  const host = parseAddress(address, httpPort)?.host;
  return httpPort === 0 || host === undefined ? null : formatAddress({ host, port: httpPort });
}

/** Asks `member`, which listens at `address`. Never rejects because of what a node does. */
export async function examineNode(
  member: MemberStatus,
  address: string | null,
  { authorization }: Credentials,
  trust: HttpRequest["trust"] = null,
): Promise<NodeFindings> {
  if (address === null) return { files: [], missing: ["its HTTP port is disabled or unknown"] };
  const endpoint = { address, authorization, trust };
  const [status, facts, metrics] = await Promise.all([
    ask(endpoint, "/status", (text) => archivedStatus(JSON.parse(text))),
    ask(endpoint, "/debug", readFacts),
    ask(endpoint, "/metrics", String),
  ]);
  const answering = status.answer?.nodeId ?? facts.answer?.nodeId;
  // Any worker of the member's machine may have responded.
  if (!workersWith(status.answer?.members ?? [], member.nodeId).includes(answering ?? "")) {
    // Whatever a problem has said has no place here.
    const problem = answering === undefined ? status.failure : `now belongs to node ${answering}`;
    return { files: [], missing: [`${address} ${problem ?? NOT_CREMA}`] };
  }
  const files = [
    ...(facts.answer?.files ?? []),
    ...(status.answer === null ? [] : [jsonFile("status.json", status.answer)]),
    ...(metrics.answer === null ? [] : [{ path: "metrics.txt", contents: metrics.answer }]),
  ];
  const missing = [status, facts, metrics].flatMap(({ path, failure }) =>
    failure === null ? [] : `${address}${path} ${failure}`,
  );
  return { files, missing };
}

const NOT_CREMA = "is not a Crema node";

type Asked<Answer> = { readonly path: string } & (
  | { readonly answer: Answer; readonly failure: null }
  | { readonly answer: null; readonly failure: string }
);

/** `failure` is to be read after the address. */
async function ask<Answer>(
  endpoint: Pick<HttpRequest, "address" | "authorization" | "trust">,
  path: string,
  read: (text: string) => Answer,
): Promise<Asked<Answer>> {
  const failed = (failure: string): Asked<Answer> => ({ path, answer: null, failure });
  try {
    const { status, body } = await exchange({ ...endpoint, method: "GET", path, timeoutMs: TIMEOUT_MS });
    if (status === 401) return failed("rejected the credentials: it has different passwords");
    if (status !== 200) return failed(`returned HTTP ${status}`);
    return { path, answer: read(body.toString()), failure: null };
  } catch (error) {
    return failed(error instanceof ExchangeFailed ? failureText(error) : NOT_CREMA);
  }
}

/** Throws for what is no answer to `GET /debug`. */
function readFacts(text: string): { readonly nodeId: string; readonly files: readonly ArchivedFile[] } {
  const { otherWorkers = [], ...facts }: ProcessFacts = JSON.parse(text);
  return { nodeId: facts.nodeId, files: [facts, ...otherWorkers].flatMap(filesOf) };
}

function filesOf({
  log = [],
  events = [],
  slowRequests = [],
  ...facts
}: ProcessFacts): readonly ArchivedFile[] {
  const prefix = facts.worker === undefined ? "" : `worker-${Number(facts.worker)}-`;
  const told = events.map((event) => ({
    time: event.time,
    level: eventLevel(event),
    message: describeEvent(event),
  }));
  const lines = [...log, ...told.filter(({ level }) => level !== "debug")];
  const files = [
    jsonFile("process.json", archivedProcess(facts)),
    textFile("log.txt", lines.sort(byTime).map(logLine)),
    // A hundred lines when one node dies: among the others they would hide what matters.
    textFile("details.txt", told.filter(({ level }) => level === "debug").map(logLine)),
    textFile("slow-requests.txt", slowRequests.map(slowRequestLine)),
  ];
  return files
    .filter(({ contents }) => contents !== "")
    .map((file) => ({ ...file, path: prefix + file.path }));
}

function byTime(one: LogLine, other: LogLine): number {
  return Date.parse(one.time) - Date.parse(other.time);
}

function logLine({ time, level, message }: LogLine): string {
  return `${time} ${level.padEnd(5)} ${message}`;
}

function slowRequestLine({ time, command, tookMs, address }: SlowRequest): string {
  return `${time} ${command} from ${address} took ${tookMs.toFixed(0)} ms`;
}

export function jsonFile(path: string, document: object): ArchivedFile {
  return { path, contents: `${JSON.stringify(document, null, 2)}\n` };
}

export function textFile(path: string, lines: readonly string[]): ArchivedFile {
  return { path, contents: lines.map((line) => `${line}\n`).join("") };
}
