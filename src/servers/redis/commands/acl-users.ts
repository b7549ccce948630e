/** What ACL tells and changes about single users, and about all in the file. */

import { RULE_ERRORS } from "../../../execution/access/rule-error.ts";
import type { RuleSet } from "../../../execution/access/rule-set.ts";
import { isUserName } from "../../../execution/access/rule-text.ts";
import { DEFAULT_USER, User } from "../../../execution/access/user.ts";
import { applyRules } from "../../../execution/access/users.ts";
import {
  bulkForm,
  integerForm,
  mapForm,
  plainForm,
} from "../../../execution/commands/replies/reply-forms.ts";
import type { Request } from "../request.ts";
import { shareChange } from "../workers/share-change.ts";
import { changeCluster } from "./cluster-wide.ts";

const NO_FILE =
  "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis configuration.";

export function setUser(request: Request): void {
  const [, , name = "", ...rules] = request.args;
  const { admin, users } = request.client.services;
  if (!isUserName(name)) {
    request.refuse("ERR Usernames can't contain spaces or null characters");
    return;
  }
  // A trial gives Redis' error, which quotes the rule. The cluster's error does not, because it is logged.
  const refusal = admin.settings.sharesUsers
    ? applyRules(users.find(name)?.copy() ?? new User(name, users.rights), rules)
    : changingUsersNow(request, () => users.set(name, rules));
  if (refusal?.error === RULE_ERRORS.unmatched)
    request.refuse(`ERR ${refusal.error} starting at '${refusal.rule}'.`);
  else if (refusal !== null)
    request.refuse(`ERR Error in ACL SETUSER modifier '${refusal.rule}': ${refusal.error}`);
  else if (admin.settings.sharesUsers)
    changeCluster(
      request,
      (cluster, by) => changingUsers(request, () => cluster.setUser(name, rules, by)),
      () => request.ok(),
    );
  else request.ok();
}

export function removeUsers(request: Request): void {
  const { admin, users } = request.client.services;
  const names = request.args.slice(2);
  const reply = (deleted: readonly string[]): void => request.answer(integerForm, deleted.length);
  if (names.includes(DEFAULT_USER)) request.refuse("ERR The 'default' user cannot be removed");
  else if (admin.settings.sharesUsers)
    changeCluster(
      request,
      (cluster, by) => changingUsers(request, () => cluster.deleteUsers(names, by)),
      ({ deleted }) => reply(deleted),
    );
  else reply(changingUsersNow(request, () => names.filter((name) => users.remove(name) !== null)));
}

export function answerUser(request: Request): void {
  const user = request.client.services.users.find(request.arg(2));
  if (user === undefined) {
    request.answer(bulkForm, null);
    return;
  }
  const { flags, passwordHashes, selectors } = user;
  const rootFields = fieldsOf(user);
  request.answer((writer) => {
    writer.map(6);
    writer.bulk("flags");
    writer.set(flags.length);
    for (const flag of flags) writer.bulk(flag);
    writer.bulk("passwords");
    plainForm(writer, passwordHashes);
    for (const text of rootFields) writer.bulk(text);
    writer.bulk("selectors");
    writer.array(selectors.length);
    for (const selector of selectors) mapForm(writer, fieldsOf(selector));
  }, null);
}

function fieldsOf({ commandRules, keyRules, channelRules }: RuleSet): string[] {
  return ["commands", commandRules, "keys", keyRules, "channels", channelRules];
}

export function loadUsers(request: Request): void {
  const { userStore } = request.client.services;
  if (userStore === null) {
    request.refuse(NO_FILE);
    return;
  }
  changingUsers(request, () => userStore.load()).then(
    () => shareChange(request, { type: "load-users" }, () => request.ok()),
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

/** If `change` signs out the client of `request`, that client still receives its reply. */
function changingUsersNow<Result>({ client }: Request, change: () => Result): Result {
  client.isChangingUsers = true;
  try {
    return change();
  } finally {
    client.isChangingUsers = false;
  }
}

/** As {@link changingUsersNow}, for a change that takes time. */
function changingUsers<Result>({ client }: Request, change: () => Promise<Result>): Promise<Result> {
  client.isChangingUsers = true;
  return change().finally(() => {
    client.isChangingUsers = false;
  });
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
