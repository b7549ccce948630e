/** The state of the connection, refusals and the outcome of the last order. They stay in view while the page scrolls. */
import { type Content, html } from "../dom/element.ts";
import { pageOn } from "../failover.ts";
import { change, type Picture } from "../picture.ts";
import { namesIn } from "../remembered.ts";

export function notices(picture: Picture): Content {
  const { isLost, refused, before, notice, keysRefused, view, status } = picture;
  const named = (text: string): string => (status === null ? text : namesIn(status).within(text));
  const line = (key: string, isBad: boolean, text: Content, dismissal?: Partial<Picture>): Content =>
    html(
      "p",
      { key, class: isBad ? "notice bad" : "notice" },
      text,
      dismissal !== undefined && [" ", html("button", { onclick: () => change(dismissal) }, "Dismiss")],
    );
  const moved = `Lost the connection to the node at ${before}. This page is now served by another node of the same cluster.`;
  return html(
    "div",
    { key: "notices", class: "notices", role: "status" },
    isLost && line("lost", true, loss(picture)),
    !isLost &&
      refused !== null &&
      line("refused", true, `The status of the node at ${location.host} is unavailable: ${named(refused)}`),
    before !== null && line("before", false, moved, { before: null }),
    notice !== null &&
      line("notice", notice.isFailure, notice.isFailure ? named(notice.text) : notice.text, { notice: null }),
    view === "keys" && keysRefused !== null && line("keys", true, named(keysRefused), { keysRefused: null }),
  );
}

function loss({ successor }: Picture): Content {
  const state = `The node at ${location.host} is not responding. This page shows the last known state`;
  if (successor === null) return `${state} while it looks for another reachable node.`;
  return [
    `${state}. Copy your edit, and then `,
    html("a", { href: pageOn(successor) }, `continue on ${successor}`),
    ".",
  ];
}
