/** Generated Lua programs. */
import type { Dice } from "./dice.ts";

type Grammar = Readonly<Record<string, readonly string[]>>;

/** Replaces each `<X>` by one of the rules for X. From `depth` 0 on, only rules for x in lower case are used. */
function expand(dice: Dice, grammar: Grammar, text: string, depth: number): string {
  return text.replace(/<([A-Za-z])>/g, (_, name: string) => {
    const isLeaf = depth <= 0 || dice.oneIn(4);
    const rules = (isLeaf ? grammar[name.toLowerCase()] : undefined) ?? grammar[name] ?? [];
    return expand(dice, grammar, dice.pick(rules), depth - 1);
  });
}

const rules = (text: string): string[] => text.trim().split(/\s*(?:\n| \| )\s*/);

/** N: whole numbers, F: finite numbers, S: strings, L: lists of strings, P: patterns. Nothing depends on the order of keys or on the C library. */
const DEFINED: Grammar = {
  n: rules("1 | 2 | 3 | 7 | (-1) | (-3) | 31 | 200 | 1000 | (#'')"),
  N: rules(`(<N> + <N>) | (<N> - <N>) | (<N> % 7) | (#<S>) | #<L> | bit.bxor(<N>, <N>) | bit.rshift(<N>, 3) | math.max(<N>, <N>)
    (string.byte(<S>, <N>) or 5) | (string.find(<S>, <P>, <n>) or 9) | (string.find(<S>, <S>, 1, true) or 9) | select('#', unpack(<L>))
    select(2, string.gsub(<S>, <P>, '')) | (struct.unpack('>i4', struct.pack('>i4', <N>))) | (<S> == <S> and <N> or <N>)`),
  f: rules("0.5 | 0.1 | 1e15 | 1e-5 | 123456.789 | 2.5 | 1e100"),
  F: rules(
    "(<F> + <N>) | (<F> / 3) | (<F> * 1.5) | (cmsgpack.unpack(cmsgpack.pack(<F>))) | cjson.decode(cjson.encode(<F>))",
  ),
  s: rules(
    `'' | 'a' | 'Hello, World' | 'a1b22c333' | '(x(y)z)' | ' \\t\\n' | '\\200\\255' | '"\\\\/' | '%d' | ('ab'):rep(1500)`,
  ),
  S: rules(`(<S> .. <S>) | (<S> .. <N>) | tostring(<F>) | string.sub(<S>, <N>, <N>) | string.upper(<S>) | string.lower(<S>)
    string.reverse(<S>) | string.rep(<S>, <N> % 3) | (string.gsub(<S>, <P>, <r>)) | (string.gsub(<S>, <P>, <r>, <N>))
    tostring((string.match(<S>, <P>))) | string.format(<d>, <N>) | string.format(<g>, <F>) | string.format('%q', <S>)
    table.concat(<L>, <s>) | cjson.encode(<L>) | cjson.encode({a = {<L>, {b = <S>}}}) | cjson.decode(cjson.encode(<S>))
    redis.sha1hex(<S>) | redis.sha1hex(cmsgpack.pack(<L>, <N>, <F>)) | bit.tohex(<N>) | loadstring('return ...')(<S>)`),
  l: rules("({}) | ({'b', 'a', 'c'})"),
  L: rules(`({<S>, <S>}) | ({<S>, unpack(<L>)}) | cjson.decode(cjson.encode(<L>)) | (cmsgpack.unpack(cmsgpack.pack(<L>)))
    (function(t) table.insert(t, 1, <S>) return t end)(<L>) | (function(t) table.remove(t, 1) return t end)(<L>)
    (function(t) table.sort(t, function(a, b) return redis.sha1hex(a) < redis.sha1hex(b) end) return t end)(<L>)
    (function(t) for w in string.gmatch(<S>, <P>) do if #t < 50 then t[#t + 1] = w .. '' end end return t end)({})`),
  p: rules("'a' | '.' | '%d+' | '%a*' | '[^a-c]' | '%s?' | '(%w)' | '()' | '%b()' | '%f[%w]' | 'b-'"),
  P: rules("(<p> .. <p>) | ('^' .. <p>) | (<p> .. '$') | ('(' .. <p> .. ')')"),
  r: rules("'' | 'x' | '%0%0' | '[%1]' | '%%' | {a = 'A'} | string.upper"),
  d: rules("'%d' | '%5d' | '%-5d!' | '%+05d' | '%.3d'"),
  g: rules("'%g' | '%.3f' | '%e' | '%10.2f' | '%.14g' | '%.60g' | '%.99g'"),
};

/** A program that returns a list of strings, the same in every implementation of Lua 5.1. */
export function definedProgram(dice: Dice): string {
  const values = Array.from(
    { length: 12 },
    () => `try(function() return ${expand(dice, DEFINED, dice.pick(["<S>", "<S>", "<N>"]), 4)} end)`,
  );
  return `local function try(f) local ok, v = pcall(f) return ok and tostring(v) or 'failed' end\nreturn {${values.join(",\n")}}`;
}

/** E: any value, X: statements, B: builtins. */
const WILD: Grammar = {
  e: rules(`a | b | t | u | f | nil | true | cjson.null | <B> | <z> | <z> | <s> | <s> | <p> | <r> | <g>
    'bHi3c0sd!4 x' | '%99.99s%c%x' | '{"a":[1,{}]}' | '\\220\\255\\255' | 'dc0' | '\\0'`),
  E: rules(`<B>(<E>) | <B>(<E>, <E>) | <B>(<E>, <E>, <E>) | <B>(<e>, <e>, <e>, <e>) | <B>(t, <z>, <z>) | <B>(<s>, <z>, <z>)
    <B>(<s>, <p>, <e>) | <B>(unpack(u)) | (<E>)(<E>) | (<E>)[<E>] | (<E> <o> <E>) | (- <E>) | (#<E>) | {<E>, <E>} | {[<E>] = <E>}
    {<k> = <E>} | setmetatable({}, {<m> = <E>}) | function(...) <X> return <E>, ... end | string.rep(<s>, <z>)
    redis.pcall(<c>, 'k', <e>) | redis.pcall(<c>, 'k', <e>, <e>)`),
  x: rules("a = <e> | t[<e>] = <e> | t[#t + 1] = t | u[#u + 1] = <e> | t.<k> = t"),
  X: rules(`a = <E> | a, b = <E> | t[<E>] = <E> | u = {<E>} | f = function(...) <X> return <E> end | setmetatable(t, {<m> = <E>})
    for i = 1, <w> do <X> end | for k, v in pairs(t) do <X> t[k] = <e> end | if <E> then <X> else <X> end
    for i = 1, <w> do t = {t, <e>} end | for i = 1, <w> do t['k' .. i] = i t['k' .. i - 20] = nil end
    for i = 1, <w> do u[i] = <e> end | error(<E>, <z>)`),
  z: rules(
    "0 | 1 | 2 | (-1) | 0.5 | 255 | 1e4 | 1e6 | 2^31 | (-2^32) | 2^53 | 1e308 | 5e-324 | (1/0) | (-1/0) | (0/0) | 0.0001",
  ),
  w: rules("2 | 3 | 30 | 30 | 300"),
  o: rules("+ | % | ^ | .. | == | < | <= | and | or"),
  k: rules("err | ok | map | set | double | big_number | verbatim_string | format | string"),
  m: rules(
    "__index | __newindex | __call | __tostring | __concat | __eq | __lt | __le | __add | __unm | __metatable",
  ),
  c: rules("'set' | 'get' | 'rpush' | 'lrange' | 'del' | 'hset' | 'hgetall' | 'publish' | <e>"),
  s: DEFINED.s ?? [],
  p: DEFINED.p ?? [],
  r: DEFINED.r ?? [],
  g: DEFINED.g ?? [],
};

/** A program that passes anything to anything. `builtins` are the names of all library functions. */
export function wildProgram(dice: Dice, builtins: readonly string[]): string {
  const grammar = { ...WILD, B: builtins };
  const statements = Array.from({ length: 14 }, () => expand(dice, grammar, "pcall(function() <X> end)", 4));
  const end = expand(dice, grammar, dice.pick(["return t", "return {a, b, u}", "return <E>", "error(a)"]), 2);
  return `local a, b, t, u, f = 1, 'b', {}, {1, 2}, type\n${statements.join(";\n")};\n${end}`;
}

/** E: expressions, C: calls, L: lists, T: targets, X: statements, Y: blocks. `@` is a line break, and `m` has all metamethods. */
const STRUCTURED: Grammar = {
  v: rules("a | b | c"),
  e: rules("<v> | <v> | m | m | m | t | 0 | 1 | 2 | 0.5 | '3' | 'x' | long | ... | nil | false | input"),
  E: rules(`<C> | <C> | (<C>) | (<E> @ <o> <E>) | (<e> <o> <e>) | (<E> and <E> or <E>) | (not <E>) | (- <E>) | (#<e>) | @ <E>
    (<E> .. <E> .. @ <E>) | t[<E>] | m[ @ <E>] | <v>.x | {<L>} | {x = <E>, @ [<E>] = <E>} | {<E>, [1] = <E>, y = <E>, <L>}
    {<E>, x = <C>} | function(a, ...) <Y> end | _G.input | math.pi | math.none | string.len`),
  c: rules("note() | note(<e>, <e>) | f(<e>) | m(<e>) | bump()"),
  C: rules(`note(<L>) | note('x', <L>) | f(<L>) | m(<L>) | t:note(<L>) | <v>:len(<L>) | <v>('x') | select('#', <L>) | pcall(note, <L>)
    pcall(function(b, c, ...) <Y> end, <L>) | unpack(t) | math.max(1, <E>) | pcall(error, 'e', 2) | bump()`),
  l: rules("<e> | <e>, <e>"),
  L: rules("<E> | <E>, @ <L> | <E>, <L> | 1, 2, 3, 4, 5, 6, 7, 8, <L>"),
  T: rules("<v> | <v> | t[<E>] | m[<E>] | t.x"),
  x: rules("<c> | <v> = <e> | local <v> | local <v> = <e> | note(a, b, c)"),
  X: rules(`<C> | note(<L>) | <T> = <E> | <T>, <T> = <L> | <T> = <L> | a, b, <T>, c, <T> = <L> | local <v> = <L> | local a, b
    local a, b, c, d, a = <L> | local function f(c, ...) <Y> end | f = function(...) <Y> end | do <Y> end | if <E> then <z> end
    if <E> then <Y> elseif <E> then <Y> else <Y> end | while bump() % 4 > 0 and (<E>) do <Z> end
    repeat local a = bump(); <Z> until a == m or bump() % 5 < 2 or <E> | for <v> = 1, 3 do <Z> end | for <v> = <n>, <n>, @ <n> do <Z> end
    for a in <I> do <Z> end | for a, b in @ <I> do <Z> end | for a, b, c, d, e in <I> do <Z> end`),
  y: rules("<x> | <x>; return <l>"),
  Y: rules("<X>; @ <Y> | <X>; @ <Y> | <X>; note(a, b, c) | <X>; return <L> | return @ <C> | <X>; return"),
  z: rules("<x> | <x> | unknown = <e> | a = unknown | error(<e>) | error('e', 2)"),
  Z: rules(
    "<Y> | <X>; if <E> then break end; <X> | <X>; break | note(f()); f = function() return a end; <X>",
  ),
  n: rules("1 | 3 | (-1) | '2' | 0.5 | <e>"),
  I: rules(
    "pairs(t) | ipairs(t) | next, t, 1 | pairs({<L>}) | pairs(sparse) | ('abcdef'):gmatch('(.)(.)(.)') | <L>",
  ),
  o: rules("+ | - | * | / | % | ^ | .. | == | ~= | < | <= | > | >= | and | or"),
};

const STRUCTURED_PRELUDE = `local note, long, count, events = probe.note, ('x'):rep(300), 0, {}
  for name in ('index newindex call add sub mul div mod pow unm concat eq lt le'):gmatch('%a+') do
    events['__' .. name] = function(x, ...) note(name, x, ...) return x, 2 end
  end
  local a, b, c, f, m = 1, '2', setmetatable({}, events), note, setmetatable({}, events)
  local t, sparse = {1, 2, 3, note = note}, {${"nil, ".repeat(20)}1}
  local function bump() count = count + 1 a = count return count end`;

/** A program with every kind of statement and expression. It passes its values to `probe.note`, which must return them. */
export function structuredProgram(dice: Dice): string {
  const parts = Array.from({ length: 6 }, () => {
    const parameters = dice.pick(["", "a, b, c, "]);
    return expand(dice, STRUCTURED, `note(pcall(function(${parameters}...) <X>; <Y> end, 1, m, <l>))`, 4);
  });
  return [STRUCTURED_PRELUDE, ...parts].join(";\n").replaceAll("@", "\n");
}

/** Returns the names of all library functions, separated by spaces. */
export const LIST_BUILTINS = `local names = {}
  for name, value in pairs(_G) do
    if type(value) == 'function' then names[#names + 1] = name end
    if type(value) == 'table' and value ~= _G then
      for field, member in pairs(value) do
        if type(member) == 'function' then names[#names + 1] = name .. '.' .. field end
      end
    end
  end
  return table.concat(names, ' ')`;
