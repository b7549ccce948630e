/** The program of one side of `bench programs`. For each message it makes one kind of call for a time, and responds with the rate. */
import { type Call, openStore, type Side } from "./stores.ts";

export interface Order {
  readonly call: Call;
  readonly callers: number;
  readonly seconds: number;
}

process.on("disconnect", () => process.exit());
const store = await openStore(process.argv[2] as Side, Number(process.argv[3]));
let numbers = 0;

process.on("message", async ({ call, callers, seconds }: Order) => {
  const [first, beganMs] = [numbers, performance.now()];
  await Promise.all(
    Array.from({ length: callers }, async (_, caller) => {
      while (performance.now() - beganMs < 1_000 * seconds)
        if (!(await store[call](numbers++, caller))) throw new Error(`${call} gave a wrong result`);
    }),
  );
  process.send((1_000 * (numbers - first)) / (performance.now() - beganMs));
});
process.send(0);
