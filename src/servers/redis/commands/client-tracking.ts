/** CLIENT TRACKING and what belongs to it: clients that keep what they read are told when it changes. */

import type { Subcommand } from "../../../execution/commands/command-spec.ts";
import { SYNTAX_ERROR } from "../../../execution/commands/replies/error-text.ts";
import { integerForm, type ReplyForm } from "../../../execution/commands/replies/reply-forms.ts";
import { parseInteger } from "../../../execution/commands/shared/number-arguments.ts";
import type { Client } from "../client.ts";
import type { Request } from "../request.ts";
import { ClientTracking, type TellForget, type TrackingWishes } from "../tracking/client-tracking.ts";
import { tellBroken, tellerOf } from "../tracking/invalidation.ts";
import { answerWhenDone } from "./cluster-wide.ts";

const NO_SUCH_REDIRECT = "ERR The client ID you want redirect to does not exist";

export const CACHING: Subcommand<Request> = {
  arity: 3,
  usage: "CACHING (YES|NO)",
  summary: "Enable/disable tracking of the keys for next command in OPTIN/OPTOUT modes.",
  run: setCaching,
};

export const GETREDIR: Subcommand<Request> = {
  arity: 2,
  usage: "GETREDIR",
  summary: "Return the client ID we are redirecting to when tracking is enabled.",
  run: (request) => request.answer(integerForm, request.client.tracking?.wishes.redirect ?? -1),
};

export const TRACKING: Subcommand<Request> = {
  arity: -3,
  usage: "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]] [OPTIN] [OPTOUT] [NOLOOP]",
  summary: "Control server assisted client side caching.",
  run: setTracking,
};

export const TRACKINGINFO: Subcommand<Request> = {
  arity: 2,
  usage: "TRACKINGINFO",
  summary: "Report tracking status for the current connection.",
  run: (request) => request.answer(trackingForm(request.client), null),
};

interface Options {
  readonly redirect: number;
  readonly prefixes: readonly string[];
  readonly words: ReadonlySet<string>;
}

function setTracking(request: Request): void {
  const { client } = request;
  const options = readOptions(request);
  if (options === null) return;
  const state = request.arg(2).toUpperCase();
  if (state === "OFF") {
    client.track(null);
    request.ok();
  } else if (state !== "ON") {
    request.refuse(SYNTAX_ERROR);
  } else {
    const refusal = refusalOf(client.tracking, options);
    const isLocal = options.redirect === 0 || client.services.clients.has(options.redirect);
    if (refusal !== null) request.refuse(refusal);
    else if (isLocal) turnOn(request, options, tellerOf(client, options.redirect));
    else redirectToMember(request, options);
  }
}

function redirectToMember(request: Request, options: Options): void {
  const { client } = request;
  const found = client.services.admin.clients.redirect(client.user.name, options.redirect, {
    isActive: () => client.tracking?.wishes.redirect === options.redirect,
    onBroken: () => tellBroken(client, options.redirect),
  });
  answerWhenDone(request, found, (tell) => {
    if (tell === null || client.hasLeft) request.refuse(NO_SUCH_REDIRECT);
    else turnOn(request, options, tell);
  });
}

function turnOn(request: Request, { redirect, prefixes, words }: Options, tell: TellForget): void {
  const { client } = request;
  const { trackingTable } = client.services;
  const before = client.tracking?.wishes.prefixes ?? [];
  const opt = words.has("OPTIN") ? "in" : words.has("OPTOUT") ? "out" : (client.tracking?.wishes.opt ?? null);
  const wishes: TrackingWishes = {
    prefixes: words.has("BCAST") ? joined(before, prefixes) : null,
    opt,
    redirect,
    noLoop: words.has("NOLOOP"),
  };
  const tracking = new ClientTracking(client.id, wishes, trackingTable, tell, client.services.shardApi);
  // Before it takes the place of an earlier one, lest the table forget what that has read.
  trackingTable.add(tracking, () => request.ok());
  client.track(tracking);
}

/** Every key begins with the empty prefix, which is that of who names none. */
function joined(before: readonly string[], added: readonly string[]): readonly string[] {
  const all = new Set([...before, ...added]);
  return all.size === 0 ? [""] : [...all];
}

/** REDIRECT, PREFIX and the single words; null after the request was refused. */
function readOptions(request: Request): Options | null {
  const words = new Set<string>();
  const prefixes: string[] = [];
  let redirect = 0;
  for (let at = 3; at < request.args.length; at++) {
    const word = request.arg(at).toUpperCase();
    const value = request.args[at + 1];
    if (word === "REDIRECT" && value !== undefined) {
      const id = Number(parseInteger(value) ?? Number.NaN);
      const refusal = redirectRefusal(redirect, id);
      if (refusal !== null) {
        request.refuse(refusal);
        return null;
      }
      redirect = id;
      at++;
    } else if (word === "PREFIX" && value !== undefined) {
      prefixes.push(value);
      at++;
    } else if (word === "BCAST" || word === "OPTIN" || word === "OPTOUT" || word === "NOLOOP") {
      words.add(word);
    } else {
      request.refuse(SYNTAX_ERROR);
      return null;
    }
  }
  return { redirect, prefixes, words };
}

function redirectRefusal(before: number, id: number): string | null {
  if (before !== 0) return "ERR A client can only redirect to a single other client";
  if (Number.isNaN(id)) return "ERR value is not an integer or out of range";
  return id > 0 ? null : NO_SUCH_REDIRECT;
}

/** In Redis' words. */
function refusalOf(current: ClientTracking | null, { prefixes, words }: Options): string | null {
  const isBroadcast = words.has("BCAST");
  const isOptIn = words.has("OPTIN");
  const isOptOut = words.has("OPTOUT");
  if (!isBroadcast && prefixes.length > 0) return "ERR PREFIX option requires BCAST mode to be enabled";
  if (current !== null && isBroadcast !== (current.wishes.prefixes !== null))
    return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.";
  if (isBroadcast && (isOptIn || isOptOut)) return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (isOptIn && isOptOut) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  const opt = current?.wishes.opt ?? null;
  if ((isOptIn && opt === "out") || (isOptOut && opt === "in"))
    return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.";
  return overlap(prefixes, current?.wishes.prefixes ?? []);
}

/** A key below two prefixes would be told twice. */
function overlap(prefixes: readonly string[], existing: readonly string[]): string | null {
  const overlaps = (one: string, other: string): boolean => one.startsWith(other) || other.startsWith(one);
  for (const [at, prefix] of prefixes.entries()) {
    const old = existing.find((each) => each !== prefix && overlaps(prefix, each));
    if (old !== undefined)
      return `ERR Prefix '${prefix}' overlaps with an existing prefix '${old}'. Prefixes for a single client must not overlap.`;
    const other = prefixes.slice(at + 1).find((each) => overlaps(prefix, each));
    if (other !== undefined)
      return `ERR Prefix '${prefix}' overlaps with another provided prefix '${other}'. Prefixes for a single client must not overlap.`;
  }
  return null;
}

function setCaching(request: Request): void {
  const word = request.arg(2).toUpperCase();
  const { tracking } = request.client;
  const opt = tracking?.wishes.opt ?? null;
  if (tracking === null || opt === null) {
    request.refuse(
      "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
    );
  } else if (word !== "YES" && word !== "NO") {
    request.refuse(SYNTAX_ERROR);
  } else if ((word === "YES") !== (opt === "in")) {
    request.refuse(
      `ERR CLIENT CACHING ${word} is only valid when tracking is enabled in ${word === "YES" ? "OPTIN" : "OPTOUT"} mode.`,
    );
  } else {
    tracking.caching = word === "YES";
    request.ok();
  }
}

function trackingForm({ tracking }: Client): ReplyForm {
  const flags = tracking === null ? ["off"] : flagsOf(tracking);
  return (writer) => {
    writer.map(3);
    writer.bulk("flags");
    writer.set(flags.length);
    for (const flag of flags) writer.bulk(flag);
    writer.bulk("redirect");
    writer.integer(tracking?.wishes.redirect ?? -1);
    writer.bulk("prefixes");
    const prefixes = tracking?.wishes.prefixes ?? [];
    writer.array(prefixes.length);
    for (const prefix of prefixes) writer.bulk(prefix);
  };
}

function flagsOf({
  wishes: { prefixes, opt, noLoop },
  caching,
  isBroken,
}: ClientTracking): readonly string[] {
  return [
    "on",
    ...(prefixes === null ? [] : ["bcast"]),
    ...(opt === null ? [] : [`opt${opt}`]),
    ...(caching === null ? [] : [`caching-${caching ? "yes" : "no"}`]),
    ...(noLoop ? ["noloop"] : []),
    ...(isBroken ? ["broken_redirect"] : []),
  ];
}
