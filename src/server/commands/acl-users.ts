/** What ACL tells and changes about single users, and about all in the file. Only this node hears of it. */
import type { User } from "../../access/user.ts";
import { bulkForm, integerForm, plainForm } from "../../commands/replies/reply-forms.ts";
import type { Request } from "../request.ts";

const NO_FILE =
  "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration.";

export function setUser(request: Request): void {
  const [, , name = "", ...rules] = request.args;
  if (/[\s\0]/.test(name)) {
    request.refuse("ERR Usernames can't contain spaces or null characters");
    return;
  }
  const refusal = request.client.services.users.set(name, rules);
  if (refusal !== null) {
    request.refuse(`ERR Error in ACL SETUSER modifier '${refusal.rule}': ${refusal.error}`);
    return;
  }
  request.ok();
  dismissListeners(request);
}

export function removeUsers(request: Request): void {
  const { users } = request.client.services;
  const names = request.args.slice(2);
  if (names.some((name) => users.find(name) === users.defaultUser)) {
    request.refuse("ERR The 'default' user cannot be removed");
    return;
  }
  const removed = names.map((name) => users.remove(name)).filter((user) => user !== null);
  request.answer(integerForm, removed.length);
  dismiss(request, removed);
}

export function answerUser(request: Request): void {
  const user = request.client.services.users.find(request.arg(2));
  if (user === undefined) {
    request.answer(bulkForm, null);
    return;
  }
  const { flags, passwordHashes, commandRules, keyRules, channelRules } = user;
  request.answer((writer) => {
    writer.map(6);
    writer.bulk("flags");
    writer.set(flags.length);
    for (const flag of flags) writer.bulk(flag);
    writer.bulk("passwords");
    plainForm(writer, passwordHashes);
    for (const [name, rules] of [
      ["commands", commandRules],
      ["keys", keyRules],
      ["channels", channelRules],
    ] as const) {
      writer.bulk(name);
      bulkForm(writer, rules);
    }
    writer.bulk("selectors");
    writer.array(0);
  }, null);
}

export function loadUsers(request: Request): void {
  const { userStore } = request.client.services;
  if (userStore === null) {
    request.refuse(NO_FILE);
    return;
  }
  userStore.load().then(
    (changed) => {
      request.ok();
      dismiss(request, changed);
    },
    (error: unknown) =>
      request.refuse(`ERR ${messageOf(error)}. No change to the previously active ACL rules was performed`),
  );
}

export function saveUsers(request: Request): void {
  const { userStore } = request.client.services;
  if (userStore === null) request.refuse(NO_FILE);
  else
    userStore.save().then(
      () => request.ok(),
      (error: unknown) =>
        request.refuse(`ERR There was an error trying to save the ACLs: ${messageOf(error)}`),
    );
}

/** Ends the connections of `users`; that of `request` once it is answered. */
function dismiss(request: Request, users: readonly User[]): void {
  const { clients, users: all } = request.client.services;
  for (const client of clients.values()) {
    if (!users.includes(client.user)) continue;
    client.user = all.nobody;
    if (client === request.client) client.connection.closeAfterReplies();
    else client.connection.destroy();
  }
}

/** Ends the connections that listen to what their user may not hear any more. */
function dismissListeners(request: Request): void {
  for (const client of request.client.services.clients.values()) {
    const { subscriber, user } = client;
    if (
      user.isUnrestricted ||
      subscriber?.hearsOnly((name, isPattern) => user.mayHear(name, isPattern)) !== false
    )
      continue;
    if (client === request.client) client.connection.closeAfterReplies();
    else client.connection.destroy();
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
