import type { StagedCommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";
import type { Query } from "../query.ts";
import { querySpec } from "../query-table.ts";
import { readStep, writeStep } from "./step.ts";

/**
 * A linearizable read that met a claim on its keys: it waits its turn behind it. Proposed by the leader that was asked, without a session,
 * because asking again does no harm. Reply: what the query answers.
 */
export interface AskCommand {
  readonly type: "ask";
  readonly query: Query;
}

const ASK = 38;

export const askCommand: StagedCommandSpec<AskCommand> = {
  type: "ask",
  tags: [ASK],
  applied: "staged",
  write(writer, { query }) {
    writer.u8(ASK);
    writeStep(writer, { command: null, query });
  },
  read: (reader) => ({
    type: "ask",
    query: readStep(reader).query ?? reader.fail("a command where a query was due"),
  }),
  carry: ({ query }, payload) => querySpec(query).carry(query, payload),
  growth: neverGrows,
};
