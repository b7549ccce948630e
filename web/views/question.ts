/**
 * Asks before something is changed, gives the order, and says how it went.
 */
import { type ElementData, html } from "../dom/element.ts";
import { change, type Question } from "../picture.ts";
import { lookSoon } from "../watching.ts";

export function questionDialog({ title, text, warning, yes, order }: Question): readonly ElementData[] {
  const close = () => change({ question: null });
  const agree = () => {
    change({ question: null, notice: { text: `${title.slice(0, -1)}: requested.`, isFailure: false } });
    lookSoon();
    order().then(
      (done) => change({ notice: { text: String(done), isFailure: false } }),
      (error: Error) =>
        change({ notice: { text: `${title.slice(0, -1)}: ${error.message}`, isFailure: true } }),
    );
  };
  return [
    html(
      "dialog",
      { key: "question", "aria-labelledby": "question", onclose: close },
      html("h2", { id: "question" }, title),
      html("p", {}, text),
      typeof warning === "string" && html("p", { class: "notice bad" }, warning),
      html(
        "p",
        { class: "actions" },
        html("button", { class: "risky", onclick: agree }, yes),
        html("button", { onclick: close, autofocus: true }, "Cancel"),
      ),
    ),
  ];
}
