/** PING on a connection that may listen to channels: among messages, which are arrays, a status would be taken for the end of them. */

import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import { plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { PING as ANYWHERE } from "../../../execution/commands/server/ping.ts";
import type { Request } from "../request.ts";

export const PING: CommandSpec<Request> = {
  ...ANYWHERE,
  allowedWhileSubscribed: true,
  run(request) {
    const { subscriber, version } = request.client;
    if (version === 2 && subscriber?.isListening === true && request.args.length <= 2)
      request.answer(plainForm, ["pong", request.args[1] ?? ""]);
    else ANYWHERE.run(request);
  },
};
