/** LOLWUT: a cup for whoever asks, and the version. */
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { verbatimForm } from "../../../execution/commands/replies/reply-forms.ts";
import type { Request } from "../request.ts";

const STEAM = ["(", ")", " ", "~", " "];
const STEAM_LINES = 3;
const STEAM_WIDTH = 9;

export const LOLWUT = defineCommand<Request>({
  name: "lolwut",
  executes: "node",
  arity: -1,
  flags: ["readonly", "fast"],
  keys: NO_KEYS,
  family: "server",
  order: "free",
  group: "server",
  categories: [],
  syntax: "[VERSION version:integer]",
  summary: "Displays computer art and the version.",
  differences: "Draws a different picture.",
  run(request) {
    const { shardApi, cremaVersion } = request.client.services;
    const steam = Array.from({ length: STEAM_LINES }, () => {
      const line = Array.from({ length: STEAM_WIDTH }, () => STEAM[shardApi.randomU32() % STEAM.length]);
      return `   ${line.join("")}`.trimEnd();
    });
    const cup = [
      "  .-----------.",
      "  |~~~~~~~~~~~|--.",
      "  |           |  |",
      "  |           |--'",
      "   \\_________/",
    ];
    request.answer(verbatimForm, [...steam, ...cup, "", `Crema ver. ${cremaVersion}`, ""].join("\n"));
  },
});
