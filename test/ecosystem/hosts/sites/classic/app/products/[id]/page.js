export const dynamicParams = false;

export function generateStaticParams() {
  return [{ id: "1" }];
}

export default async function Product() {
  const response = await fetch(`${process.env.PRICE_URL}?product`, { cache: "force-cache" });
  return <p>{await response.text()}</p>;
}
