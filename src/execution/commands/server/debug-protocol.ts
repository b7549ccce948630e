/** One reply of each kind that the protocol knows, for whoever writes a client: DEBUG PROTOCOL. */
import type { ReplyForm } from "../replies/reply-forms.ts";
import type { ReplyWriter } from "../replies/reply-writer.ts";

const EXAMPLES: Readonly<Record<string, (writer: ReplyWriter) => void>> = {
  string: (writer) => writer.bulk("Hello World"),
  integer: (writer) => writer.integer(12345),
  double: (writer) => writer.double(Number("3.141")),
  bignum: (writer) => writer.bigNumber("1234567999999999999999999999999999999"),
  null: (writer) => writer.null(),
  array: (writer) => {
    writer.array(3);
    for (const number of [0, 1, 2]) writer.integer(number);
  },
  set: (writer) => {
    writer.set(3);
    for (const number of [0, 1, 2]) writer.integer(number);
  },
  map: (writer) => {
    writer.map(3);
    for (const number of [0, 1, 2]) {
      writer.integer(number);
      writer.boolean(number === 1);
    }
  },
  attrib: (writer) => {
    writer.attribute("key-popularity", ["key:123", 90]);
    writer.bulk("Some real reply following the attribute");
  },
  verbatim: (writer) => writer.verbatim("This is a verbatim\nstring"),
  true: (writer) => writer.boolean(true),
  false: (writer) => writer.boolean(false),
};

/** What DEBUG PROTOCOL answers for `kind`, whatever the value; or why there is no example. */
export function exampleOf(kind: string): ReplyForm | string {
  const name = kind.toLowerCase();
  const example = Object.hasOwn(EXAMPLES, name) ? EXAMPLES[name] : undefined;
  return example ?? `ERR DEBUG PROTOCOL has no example of '${name.slice(0, 128)}'`;
}
