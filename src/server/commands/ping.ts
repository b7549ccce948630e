/** PING on a connection that may listen to channels: among messages, which are arrays, a status would be taken for the end of them. */

import { plainForm } from "../../commands/replies/reply-forms.ts";
import { PING as ANYWHERE } from "../../commands/server/ping.ts";
import type { ServerCommand } from "../command-table.ts";

export const PING: ServerCommand = {
  ...ANYWHERE,
  allowedWhileSubscribed: true,
  run(request) {
    const { subscriber, version } = request.client;
    if (version === 2 && subscriber?.isListening === true && request.args.length <= 2)
      request.answer(plainForm, ["pong", request.args[1] ?? ""]);
    else ANYWHERE.run(request);
  },
};
