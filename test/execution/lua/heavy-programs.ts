/**
 * Programs that use all their steps, all their memory or the whole stack, each in another way. Tests and the fuzzer run
 * them; a new builtin belongs in each of these lists.
 */

const names = (count: number, prefix = "a") =>
  Array.from({ length: count }, (_, at) => prefix + at).join(",");
const times = (count: number, text: string, separator = ",") => Array(count).fill(text).join(separator);
const list = (count: number, value = "i") => `local t = {} for i = 1, ${count} do t[i] = ${value} end`;
const named = (count: number) => `local t = {} for i = 1, ${count} do t['k' .. i] = i end`;
const text = (unit: string, count: number, name = "s") => `local ${name} = ('${unit}'):rep(${count})`;
const NESTED = "local t = {} for i = 1, 990 do t = {t} end";

/** A set-up and an expression. The expression is repeated, and in a second program all its values are kept. */
const EXPRESSIONS: readonly (readonly [setUp: string, expression: string])[] = [
  ...`i+1 i^0.37 {} {i} {i,i,i,i} {a=i} {[i+0.5]=i} function()end i..'' (i+0.1)..'' (i*1e9)..'' 1e300/i..'' 5e-324*i..'' '12'+i
    'abcdefg'..i..'abcdefg' type(i) tostring(i) tostring({}) tonumber('1.5e3') tonumber('zz',36) select(2,1,2,3) rawequal(i,i)
    next(_G) pairs(_G) ipairs(_G) unpack({},1,9) getmetatable('') setmetatable({},{}) collectgarbage('count') assert(i)
    pcall(error) pcall(error,'x') pcall(type,1) pcall(nil) pcall(string.rep) xpcall(error,type) pcall(pcall,pcall,error)
    loadstring('') loadstring('(') loadstring('x=1') load(gcinfo()and(function()end))
    math.floor(i) math.sin(i) math.tan(i) math.exp(1/i) math.log(i) math.log10(5e-324) math.asin(0.3) math.atan2(i,3) math.sinh(2)
    math.cosh(2) math.tanh(2) math.pow(i,999.5) math.frexp(5e-324) math.ldexp(1,-2000) math.fmod(1e308,1e-300) math.modf(i) math.max(1,2,i)
    math.random(9) math.random(9,math.randomseed(i)or(9)) bit.band(i,5) bit.tohex(i,-8) bit.rol(i,3)
    ('ab'):upper() ('\\255aB'):lower() ('abc'):reverse() ('abc'):rep(9) ('a'):rep(63) ('abc'):sub(2) ('abc'):byte(1,3) string.char(1,2,3)
    ('abc'):find('c') ('abc'):find('%a$') ('abc'):match('(a)(b)(c)') ('abc'):gmatch('.') ('abc'):gmatch('.')() ('abc'):gsub('b','%0')
    ('abc'):gsub('.',type) ('abc'):gsub('.',_G.string) ('%d'):format(i) ('%#x'):format(-i) ('%s'):format('a') ('%q'):format('\\n')
    ('%g'):format(i/7) ('%.99f'):format(1e308) ('%.99e'):format(1e-300) ('%.99g'):format(1e308) ('%99s'):format('') ('%.3f'):format(0.0625)
    table.concat({1,2}) table.sort({2,1}) table.maxn({}) table.foreach({1},type) table.remove({1,2},1) table.insert({1,2},1,3)
    cjson.encode(i) cjson.encode(i/7) cjson.encode({a='b'}) cjson.encode({}) cjson.decode('1') cjson.decode('{"a":[1,true,"b"]}')
    cjson.encode_sparse_array() cmsgpack.pack(i) cmsgpack.pack({a=0.1}) cmsgpack.unpack('\\1') cmsgpack.unpack('\\207abcdefgh')
    struct.pack('i32',i) struct.pack('d',i) struct.unpack('i8','abcdefgh') struct.size('!8i4c9')
    redis.sha1hex('') redis.status_reply('a') redis.error_reply('a') redis.log(1,'a') redis.pcall('nothing') redis.pcall()
    redis.pcall('get') redis.acl_check_cmd('get','a') pcall(redis.call,'nothing')`
    .split(/\s+/)
    .map((expression) => ["", expression] as const),
  [text("1", 999), "s + 1"],
  [`${text("1", 990)} .. 'x'`, "tonumber(s)"],
  [`${text(" ", 990)} .. 'x'`, "tonumber(s)"],
  [text("1", 1e6), "tonumber(s, 2)"],
  ...[250, 1e4, 1e6].flatMap((size) => {
    const two = `${text("x", size)} .. 'a' ${text("x", size, "u")} .. 'a' local t = {[s] = 1}`;
    return ["s == u", "s < u", "t[u]", "next(t, u)"].map((each) => [two, each] as const);
  }),
  [`${text("x", 17000)} local t = {}`, "rawset(t, s .. (100000 + i), 1)"],
  [
    `${text("x", 1e5)} local t = {} for i = 1, 99 do t = setmetatable({[s .. i] = 1}, {__index = t}) end`,
    "t[s]",
  ],
  ["local t = {} for i = 1, 99 do t = setmetatable({}, {__index = t}) end", "t.x"],
  ...[
    "s:upper()",
    "(s .. '\\255'):upper()",
    "s:reverse()",
    "s:byte(1, -1)",
    "s:find('aBaBaBaBaBaBaBaBaBaBaBaBaBaBaBb', 1, true)",
    "s:find('aa', 1, true)",
    "s:find(s .. 'x')",
    "('a'):find(s)",
    "s:find('%a*x')",
    "s:find('[%d%p%s%c%z%a]*x')",
    "s:find('.-x')",
    "s:find('%f[%d%p%s%c%z]')",
    "s:find('((((((((x))))))))')",
    "s:find('(.*)%1x')",
    "s:find('%bax')",
    "pcall(string.find, 'a', '[' .. s)",
    "s:gsub('', '')",
    "s:gsub('x', '')",
    "s:gsub('.', '%0%0')",
    "s:gsub('().', '%1')",
    "s:gsub('.', {})",
    "s:gsub('.', function() end)",
    "s:format()",
    "(s .. '%d'):format(i) < 'b'",
    "('%q'):format(s)",
    "cjson.encode(s)",
    "cmsgpack.pack(s)",
    "cmsgpack.unpack(s)",
    "struct.pack('s', s)",
    "pcall(struct.unpack, 's', s)",
    "redis.sha1hex(s)",
    "redis.error_reply(s)",
    "redis.pcall(s)",
    "redis.acl_check_cmd('get', s)",
    "loadstring('', s)",
    "select(2, pcall(function() error(s) end))",
  ].map((expression) => [text("aB", 1e5), expression] as const),
  [text("aB", 3e7), "s:gsub('.+', ('%0'):rep(99))"],
  [text("aB", 3e7), "s:match('%a*')"],
  [text("aB", 7e6), "s:reverse()"],
  [text("aB", 7e6), "s:byte(1, -1)"],
  [text("\\0", 6e7), "('%q'):format(s)"],
  [text("\\1", 6e7), "cjson.encode(s)"],
  [text("\\1", 1e4), "cjson.encode(s)"],
  [text("%%", 1e5), "s:format()"],
  [text("%%", 1e5), "('a'):gsub('a', s)"],
  [text("-", 1e6), "pcall(string.format, '%' .. s)"],
  [text("x", 1e5), "struct.pack(s)"],
  [`${text("b", 1e5)}`, "struct.unpack(s, s)"],
  [`${text(" ", 1e6)} .. '1'`, "cjson.decode(s)"],
  [`${text("1", 1e6)}`, "cjson.decode(s)"],
  ...["0,", "1.5e300,", "null,", "[],", "[0],", '{"a":0},', '"abc",'].map(
    (unit) => [`local s = '[' .. ('${unit}'):rep(1e4) .. '0]'`, "cjson.decode(s)"] as const,
  ),
  ...["\\\\n", "\\\\u20ac"].map(
    (unit) => [`local s = '"' .. ('${unit}'):rep(1e5) .. '"'`, "cjson.decode(s)"] as const,
  ),
  [text("[", 999), "pcall(cjson.decode, s)"],
  [text("\\145", 2000), "pcall(cmsgpack.unpack, s)"],
  [text("\\144", 1e4), "cmsgpack.unpack(s)"],
  [NESTED, "cjson.encode(t)"],
  ["local t = {} t[1] = t", "pcall(cjson.encode, t)"],
  ["local t = {} t[1] = t t[2] = t t[3] = t", "cmsgpack.pack(t)"],
  ["cjson.encode_sparse_array(false, 0)", "cjson.encode({[1e15] = 1})"],
  ["local t = {} for i = 1, 1e5 do t[i * 9] = 1 end", "pcall(cjson.encode, t)"],
  ...["x=1 ", "f()", "x={a,a,a,a}", "x=function()end ", "a.b=-c..d ", "--\\n", "x=[[\\n]]", 'x="\\\\1"'].map(
    (unit) => [text(unit, 2000), "loadstring(s)"] as const,
  ),
  ["", "load(function() return 'x' end)"],
  ...[
    "{unpack(t)}",
    "select('#', unpack(t, 2))",
    `${"select(1, ".repeat(90)}unpack(t)${")".repeat(90)}`,
    "math.max(unpack(t))",
    "bit.bor(unpack(t))",
    "string.char(unpack(t))",
    "pcall(assert, unpack(t))",
    "redis.pcall('nothing', unpack(t))",
    "table.concat(t, ',')",
    "table.sort(t)",
    "table.sort(t, rawequal)",
    "table.sort(t, function(a, b) return a > b end)",
    "table.maxn(t)",
    "table.foreach(t, math.randomseed)",
    "table.insert(t, 1, table.remove(t, 1))",
    "cjson.encode(t)",
    "cmsgpack.pack(t)",
  ].flatMap((expression) => [1e3, 3e5].map((size) => [list(size, "i % 200"), expression] as const)),
  [list(1e4, "i / 7"), "table.concat(t)"],
  ["local t = {[2^53] = ''}", "table.concat(t, 'x', 2^53, 2^53)"],
  ["", "table.insert({}, -2^32 + 1, 0)"],
  ["", "table.insert({}, -1/0, 0)"],
  ["local s = (''):rep(1/0)", "('x'):rep(1e6) .. i < 'y'"],
  [named(132_000), "rawset(rawset(t, 'x', 1), 'x', nil).x"],
  [`${named(132_000)} for i = 1, 60000 do t['k' .. i] = nil end`, "next(t)"],
  [named(1e5), "next(t, 'k' .. 99999 - i % 2)"],
  [`${list(1e5)} for i = 1, 99999 do t[i] = nil end`, "next(t)"],
  [`local function f() if not f then local ${names(199)} end end`, "f()"],
  [`local function f() local ${names(60)} return function() return ${names(60)} end end`, "f()"],
  [`local function f() local a ${times(5000, "a")} = 1 end`, "f()"],
  [`local function f() for ${names(190)} in pairs(_G) do end end`, "f()"],
  ["local function f() local t = {} t[1] = 1 return t end", "f()"],
  ["local function f() return 1 + f() end", "pcall(f)"],
  ["local function f() return (('a'):gsub('a', f)) end", "pcall(f)"],
  ["local t = setmetatable({}, {__tostring = tostring})", "pcall(tostring, t)"],
  ["local t = setmetatable({}, {__call = pcall})", "t()"],
  [list(1e5, "pcall"), "pcall(unpack(t))"],
  ["local function f(...) return 1 + f(...) end", "pcall(f, unpack({}, 1, 999999))"],
  [`local function f() return {${times(20_000, "0.5")}, f()} end`, "pcall(f)"],
  [`local function f() return ('a'):${"m".repeat(1e5)}() end`, "select(2, pcall(f)) < 'a'"],
];

/** Programs that never end by themselves. */
export const ENDLESS: readonly string[] = EXPRESSIONS.flatMap(([setUp, expression]) => [
  `${setUp} for i = 1, 1e15 do local v = ${expression} end`,
  `${setUp} local kept = {} for i = 1, 1e15 do kept[i] = ${expression} end`,
]);

const chain = (inner: string) => `${inner}${" + 1".repeat(490)}`;
const nest = (count: number, wrap: (inner: string) => string, inner = "1"): string =>
  count === 0 ? inner : nest(count - 1, wrap, wrap(inner));

/** Sources that take the parser or the compiler as deep as it goes. */
export const DEEP_SOURCES: readonly string[] = [
  `return ${nest(60, (inner) => chain(`(function() return ${inner} end)`))}`,
  `return ${nest(40, (inner) => `(function() return ${inner} end)${"(1)".repeat(490)}`)}`,
  `return ${nest(40, (inner) => `(function() return ${inner} end)${":m()".repeat(490)}`)}`,
  `return ${nest(250, (inner) => `{${inner}}`)}`,
  `return ${nest(250, (inner) => `f{a=${inner}}`)}`,
  `return ${nest(98, (inner) => `function() return ${inner} end`)}`,
  nest(250, (inner) => `for k in f do ${inner} end`, ""),
  nest(250, (inner) => `function f() ${inner} end`, ""),
];

/** Ways in which the function `f` can call itself. */
const RECURSIONS = [
  "f()",
  "return pcall(f)",
  "return xpcall(f, f)",
  "return pcall(pcall, f)",
  "return string.gsub('a', 'a', f)",
  "return string.gsub('a', 'a', m)",
  "return pcall(string.gsub, 'a', 'a', f)",
  "return table.sort(two, f)",
  "return table.foreach(two, f)",
  "return load(f)",
  "return tostring(m)",
  "return m + 1",
  "return m .. 1",
  "m.x = 1",
  // The next three have the largest frames in generated code.
  `local ${names(195)} f()`,
  `local ${names(195)} return string.gsub('a', 'a', f)`,
  `return ${nest(28, (inner) => `type(1, 2, 3, 4, 5, 6, ${inner}, 8)`, "f()")}`,
  "for k in f do end",
  `return ${nest(40, (inner) => `{a = ${inner}}`, "f()")}`,
  `return ${nest(40, (inner) => `type(1, 2, 3, ${inner})`, "f()")}`,
  `return ${nest(40, (inner) => `m:x(1, 2, ${inner})`, "f()")}`,
  nest(40, (inner) => `for k in pairs(two) do local a local b ${inner} end`, "f()"),
];

/** What takes most stack without calling `f`. */
const LEAVES = [
  "tostring(setmetatable({}, {__tostring = tostring}))",
  "setmetatable({}, {__call = pcall})()",
  "local t = {} t[1] = t cjson.encode_max_depth(1e9) cjson.encode(t)",
  "cjson.decode_max_depth(1e9) cjson.decode(('{\"a\":'):rep(9999))",
  "cmsgpack.unpack(('\\145'):rep(9999))",
  "string.find(('a'):rep(300), ('a*'):rep(300))",
  ...DEEP_SOURCES.map((source) => `loadstring([[${source}]])`),
];

const METATABLE = "{__index = f, __newindex = f, __tostring = f, __add = f, __concat = f}";

/** Programs that recurse until the limit. `leaf` runs once, in the deepest call that has room for it. */
export function deepProgram(recursion: string, leaf: string): string {
  return `local two, m, calls, target = {1, 2}, {}, 0, -1
    local function leaf() ${leaf} end
    local function f()
      calls = calls + 1
      if calls == target then leaf() end
      if calls > 5000 then return end
      ${recursion}
    end
    setmetatable(m, ${METATABLE})
    pcall(f)
    calls, target = 0, math.min(calls, 400) - 2
    pcall(f)
    return 'done'`;
}

export const DEEP: readonly string[] = [
  ...RECURSIONS.flatMap((recursion) => LEAVES.map((leaf) => deepProgram(recursion, leaf))),
  ...RECURSIONS.map(
    (recursion) =>
      `local two, m = {1, 2}, {} local function f() ${recursion} end setmetatable(m, ${METATABLE}) f()`,
  ),
  ...LEAVES,
];
