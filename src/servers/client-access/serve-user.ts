/** The frames that a client with a user login may send. Any other frame closes its connection. */

import { CremaError } from "../../foundation/base/errors.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_CALL, FRAME_REQUESTS, FRAME_WATCH } from "../../network/transport/format/frame-types.ts";
import type { Login } from "../../network/transport/logins.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import type { Forwarding } from "../../requests/routing/forwarding.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { Watches } from "../../streams/changes/watches.ts";
import { denialOfMethod } from "./call-rights.ts";
import { type Denial, denialText, needsPrefix } from "./request-rights.ts";
import { UserRequests, type UserRequestsDeps } from "./user-requests.ts";

export interface UserServingNode extends UserRequestsDeps {
  readonly forwarding: Forwarding;
  readonly watches: Watches;
  readonly calls: Rpc;
}

/** Returns the frame handler of `channel`. */
export function userFrames(node: UserServingNode, channel: Channel, login: Login): Channel["onFrame"] {
  const { user } = login;
  const requests = new UserRequests(node, login, channel.remote);
  const textOf = (denial: Denial): string | null => {
    if (denial === null) return null;
    login.noteDenial();
    return textFromBinary(denialText(user, denial));
  };
  const screenWatch = (prefix: string): string | null => textOf(needsPrefix(user, "get", prefix, "read"));
  const screenCall = (method: string, params: unknown): CremaError | null => {
    const text = textOf(denialOfMethod(user, method, params));
    return text === null ? null : new CremaError("CREMA_NOT_ALLOWED", text);
  };
  return (type, body) => {
    if (type === FRAME_REQUESTS) node.forwarding.onRequestFrame(channel, body, requests);
    else if (type === FRAME_WATCH) node.watches.onUserFrame(channel, body, screenWatch);
    else if (type === FRAME_CALL) node.calls.serve(channel, body, screenCall);
    else throw new WireError(`frame ${type} is for members only`, 0);
  };
}
