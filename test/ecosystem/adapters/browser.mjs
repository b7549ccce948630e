/** Serves with `listener` while `work` asks it as one browser does, which keeps its cookie. */
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";

/** `work` gets a function: of a path, the status and the text of the answer. */
export async function served(listener, work) {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    await work(asking(`http://127.0.0.1:${server.address().port}`));
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

/** `cookies`: of a browser that asks several servers. */
export function asking(origin, cookies = new Map()) {
  return async (path) => {
    const cookie = [...cookies].map((pair) => pair.join("=")).join("; ");
    const response = await fetch(origin + path, { headers: { cookie } });
    for (const set of response.headers.getSetCookie()) {
      const [name, value] = set.split(";")[0].split("=");
      cookies.set(name, value);
    }
    return [response.status, await response.text()];
  };
}

/** The route `/slow` awaits `handle()`. `around` requests it, and lets it finish after `meanwhile`. */
export function slowRequest() {
  const events = new EventEmitter();
  return {
    handle() {
      events.emit("began");
      return once(events, "finish");
    },
    async around(ask, meanwhile) {
      const began = once(events, "began");
      const answered = ask("/slow");
      await began;
      await meanwhile();
      events.emit("finish");
      await answered;
    },
  };
}
