/** The page that a browser gets instead of JSON when a person has opened an address that is refused. */
import type { IncomingHttpHeaders } from "node:http";
import type { FailureAnswer } from "./http-failure.ts";
import type { HttpAnswer } from "./http-route.ts";

/** Whether a browser will show the response as a page. Programs and scripts do not ask for HTML first. */
export function wantsPage({ accept = "" }: IncomingHttpHeaders): boolean {
  return accept.startsWith("text/html");
}

export function failurePage({ status, body }: FailureAnswer): Required<Pick<HttpAnswer, "headers" | "body">> {
  const [title, text] =
    status === 401
      ? ["Not signed in", "This page needs a valid user name and password. Reload it to try again."]
      : ["Request refused", body.message.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`)];
  return {
    headers: { "content-type": "text/html; charset=utf-8", "content-security-policy": "default-src 'none'" },
    body: `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Crema: ${title}</title>
<h1>${title}</h1>
<p>${text}</p>
</html>
`,
  };
}
