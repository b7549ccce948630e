/** CLUSTER: the members as Redis' cluster clients want to see them. No node ever sends a client on to another one. */

import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import {
  bulkForm,
  integerForm,
  plainForm,
  verbatimForm,
} from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import { parseAddress } from "../../../foundation/base/address.ts";
import { SLOTS, slotOf } from "../../../foundation/base/slots.ts";
import type { MemberStatus } from "../../admin/status.ts";
import { asMachines, rangesOf } from "../cluster/served-slots.ts";
import { SlotCount } from "../cluster/slot-count.ts";
import type { SlotRange } from "../cluster/slots.ts";
import type { Request } from "../request.ts";
import type { RespServices } from "../resp-services.ts";

export const CLUSTER = defineCommand<Request>({
  name: "cluster",
  executes: "node",
  arity: -2,
  flags: ["loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  order: "free",
  group: "server",
  syntax: "",
  summary: "A container for Redis Cluster commands.",
  differences: "See [cluster clients](#cluster-clients).",
  subcommands: () => SUBCOMMANDS,
  run(request) {
    // Client libraries compare this text to decide that they talk to a single server.
    if (request.client.services.settings.clusterEnabled === "no")
      request.refuse("ERR This instance has cluster support disabled");
    else runSubcommand(request, SUBCOMMANDS);
  },
});

const SUBCOMMANDS: Subcommands<Request> = {
  countkeysinslot: {
    arity: 3,
    usage: "COUNTKEYSINSLOT <slot>",
    summary: "Return the number of keys in <slot>. Examines every key.",
    run: countKeys,
  },
  info: {
    arity: 2,
    usage: "INFO",
    summary: "Return information about the cluster.",
    run: (request) => request.answer(verbatimForm, infoText(request.client.services)),
  },
  keyslot: {
    arity: 3,
    usage: "KEYSLOT <key>",
    summary: "Return the hash slot for <key>.",
    run: (request) => request.answer(integerForm, slotOf(request.arg(2))),
  },
  myid: {
    arity: 2,
    usage: "MYID",
    summary: "Return the node id.",
    run(request) {
      const { admin } = request.client.services;
      request.answer(bulkForm, asMachines(admin.members()).get(admin.nodeId)?.nodeId ?? admin.nodeId);
    },
  },
  nodes: {
    arity: 2,
    usage: "NODES",
    summary: "Return cluster configuration seen by node.",
    run: (request) => request.answer(verbatimForm, nodesText(request.client.services)),
  },
  shards: {
    arity: 2,
    usage: "SHARDS",
    summary: "Return information about slot range mappings and the nodes associated with them.",
    run: answerShards,
  },
  slots: {
    arity: 2,
    usage: "SLOTS",
    summary: "Return information about slots range mappings. Each range is made of: start, end, master.",
    run: answerSlots,
  },
};

/** Each node once, with all its ranges. */
function slotsByNode(services: RespServices): ReadonlyMap<MemberStatus, readonly SlotRange<MemberStatus>[]> {
  const found = new Map<MemberStatus, SlotRange<MemberStatus>[]>();
  for (const range of rangesOf(services)) {
    const ranges = found.get(range.owner);
    if (ranges === undefined) found.set(range.owner, [range]);
    else ranges.push(range);
  }
  return found;
}

function hostOf({ address }: MemberStatus): string {
  return parseAddress(address, 1)?.host ?? address;
}

function answerSlots(request: Request): void {
  request.client.knowsSlots = true;
  const ranges = rangesOf(request.client.services);
  request.answer(
    plainForm,
    ranges.map(({ first, last, owner }) => [first, last, [hostOf(owner), owner.respPort, owner.nodeId, []]]),
  );
}

function answerShards(request: Request): void {
  request.client.knowsSlots = true;
  const nodes = slotsByNode(request.client.services);
  request.answer((writer) => {
    writer.array(nodes.size);
    for (const [owner, ranges] of nodes) {
      writer.map(2);
      writer.bulk("slots");
      plainForm(
        writer,
        ranges.flatMap(({ first, last }) => [first, last]),
      );
      writer.bulk("nodes");
      writer.array(1);
      const host = hostOf(owner);
      const fields: readonly (readonly [string, string | number])[] = [
        ["id", owner.nodeId],
        ["port", owner.respPort],
        ["ip", host],
        ["endpoint", host],
        ["role", "master"],
        ["replication-offset", 0],
        ["health", "online"],
      ];
      writer.map(fields.length);
      for (const field of fields) for (const part of field) plainForm(writer, part);
    }
  }, null);
}

function nodesText(services: RespServices): string {
  const lines = [...slotsByNode(services)].map(([owner, ranges]) => {
    const cluster = parseAddress(owner.address, 1)?.port ?? 0;
    const flags = owner.self ? "myself,master" : "master";
    const slots = ranges.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(" ");
    return `${owner.nodeId} ${hostOf(owner)}:${owner.respPort}@${cluster} ${flags} - 0 0 0 connected ${slots}\n`;
  });
  return lines.join("");
}

function infoText(services: RespServices): string {
  const nodes = slotsByNode(services).size;
  const slots = nodes === 0 ? 0 : SLOTS;
  const fields: readonly (readonly [name: string, value: string | number])[] = [
    ["cluster_state", services.admin.notReadyReason() === null ? "ok" : "fail"],
    ["cluster_slots_assigned", slots],
    ["cluster_slots_ok", slots],
    ["cluster_slots_pfail", 0],
    ["cluster_slots_fail", 0],
    ["cluster_known_nodes", new Set(asMachines(services.admin.members()).values()).size],
    ["cluster_size", nodes],
  ];
  return fields.map(([name, value]) => `${name}:${value}\r\n`).join("");
}

function countKeys(request: Request): void {
  const slot = parseInteger(request.arg(2));
  if (slot === null) request.refuse("ERR value is not an integer or out of range");
  else if (slot < 0 || slot >= SLOTS) request.refuse("ERR Invalid slot");
  else new SlotCount(request, Number(slot)).begin();
}
