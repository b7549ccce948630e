/**
 * A SQLite connection in a worker thread. The driver is synchronous, so on the main thread every sync of the disk would delay heartbeats.
 * The end of the thread closes the connection.
 */
import { Worker } from "node:worker_threads";

export type SqlValue = Uint8Array | number;
export type SqlStatement = readonly [sql: string, ...parameters: SqlValue[]];

type Reply =
  | { readonly rows: SqlValue[][]; readonly error?: undefined }
  | { readonly error: { readonly message: string; readonly code: number | undefined } };

/**
 * The thread's program is source text instead of a file, so that it runs unchanged from ES modules and CommonJS. Each message is one
 * transaction.
 */
const PROGRAM = `
const { parentPort, workerData } = require("node:worker_threads");
const { DatabaseSync } = require("node:sqlite");
const prepared = new Map();
let database = null;

function execute([sql, ...parameters]) {
  if (!prepared.has(sql)) prepared.set(sql, database.prepare(sql));
  const statement = prepared.get(sql);
  if (sql.startsWith("SELECT")) return statement.all(...parameters);
  statement.run(...parameters);
  return [];
}

parentPort.on("message", (statements) => {
  try {
    if (database === null) {
      database = new DatabaseSync(workerData.path, { returnArrays: true });
      database.exec(workerData.setup);
    }
    database.exec("BEGIN");
    const rows = statements.flatMap(execute);
    database.exec("COMMIT");
    parentPort.postMessage({ rows });
  } catch ({ message, errcode }) {
    parentPort.postMessage({ error: { message, code: errcode } });
  }
});
`;

/** Runs one transaction at a time. After a failure the thread must be closed, which rolls the transaction back. */
export class SqliteThread {
  readonly #worker: Worker;
  #pending: { resolve(rows: SqlValue[][]): void; reject(error: Error): void } | null = null;
  #failure: Error | null = null;

  /** `setup` is SQL that runs once, before the first transaction. */
  constructor(path: string, setup: string) {
    this.#worker = new Worker(PROGRAM, {
      eval: true,
      execArgv: [],
      workerData: { path, setup },
    });
    this.#worker.on("message", (reply: Reply) => {
      if (reply.error === undefined) this.#pending?.resolve(reply.rows);
      else this.#fail(Object.assign(new Error(reply.error.message), { code: reply.error.code }));
    });
    this.#worker.on("error", (error: Error) => this.#fail(error));
    this.#worker.on("exit", () => this.#fail(new Error("the SQLite thread has ended")));
  }

  /** Commits `statements` together, and returns the rows that they select. The `code` of a failure is SQLite's extended result code. */
  async transaction(statements: readonly SqlStatement[]): Promise<SqlValue[][]> {
    if (this.#failure !== null) throw this.#failure;
    // An idle connection must not keep the process alive.
    this.#worker.ref();
    try {
      return await new Promise((resolve, reject) => {
        this.#pending = { resolve, reject };
        this.#worker.postMessage(statements);
      });
    } finally {
      this.#worker.unref();
    }
  }

  async close(): Promise<void> {
    this.#worker.ref();
    await this.#worker.terminate();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#pending?.reject(this.#failure);
  }
}
