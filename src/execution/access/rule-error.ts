/** Why a rule of a user cannot be obeyed, in Redis' words. */
export const RULE_ERRORS = Object.freeze({
  unknown: "Unknown command or category name in ACL",
  syntax: "Syntax error",
  afterAllKeys:
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns",
  afterAllChannels:
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have any effect. Try 'resetchannels' to start with an empty list of channels",
  noSuchPassword: "The password you are trying to remove from the user does not exist",
  badHash:
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
  firstArgument: "Allowing first-arg of a subcommand is not supported",
  unmatched: "Unmatched parenthesis in acl selector",
  databases: "A user cannot be limited to some databases. Use 'alldbs', and key patterns",
});

export type RuleError = (typeof RULE_ERRORS)[keyof typeof RULE_ERRORS];
