export const runtime = "edge";

export async function GET() {
  const response = await fetch(process.env.PRICE_URL, { cache: "force-cache" });
  return new Response(await response.text());
}
