/** All commands about transactions, one per line. No transaction can hold them. */
export { askCommand } from "./ask.ts";
export { commitCommand } from "./commit.ts";
export { decideCommand } from "./decide.ts";
export { endCommand } from "./end.ts";
export { forgetCommand } from "./forget.ts";
export { prepareCommand } from "./prepare.ts";
export { transactionCommand } from "./transaction.ts";
