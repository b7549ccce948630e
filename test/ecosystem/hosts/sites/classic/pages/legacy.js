export async function getStaticProps() {
  return { props: { price: await (await fetch(process.env.PRICE_URL)).text() } };
}

export default function Legacy({ price }) {
  return <p>{price}</p>;
}
