import { cacheTag } from "next/cache";
import { connection } from "next/server";

async function price() {
  "use cache";
  cacheTag("dynamic");
  return (await fetch(process.env.PRICE_URL)).text();
}

export async function GET() {
  await connection();
  return new Response(await price());
}
