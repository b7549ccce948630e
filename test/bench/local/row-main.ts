/** Measures one row in a process of its own, so that no row inherits the heap or the compiled code of another. */
import { ROWS } from "./rows.ts";

const [name, keys, rounds] = process.argv.slice(2);
console.log(JSON.stringify(await ROWS[name].measure(Number(keys), Number(rounds))));
