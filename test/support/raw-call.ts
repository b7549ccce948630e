import * as wire from "../../src/foundation/encoding/wire.ts";
import { defineCall } from "../../src/network/transport/call.ts";

/** Declares a call that carries any value in both directions. */
export const raw = (name: string) =>
  defineCall(name, { request: wire.unchecked(), response: wire.unchecked() });
