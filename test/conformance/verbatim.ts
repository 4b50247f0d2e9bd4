// Payloads, as JSON text, that a broker which parses and prints again would change.

/** With the array around all of them, as deep as a payload may be on every route. */
const DEPTH = 19_989;

/** Names and texts. */
export const VERBATIM: readonly (readonly [string, string])[] = [
  ['1.0', '1.0'],
  ['1e400', '1e400'],
  ['-0', '-0'],
  ['9007199254740993', '9007199254740993'],
  ['a long fraction', '0.10000000000000000000000000000000001'],
  ['1E+2', '1E+2'],
  ['duplicate keys', '{"a":1,"a":2}'],
  ['a __proto__ key', '{"__proto__":{"x":1},"constructor":null}'],
  ['keys in their order, numeric ones too', '{"b":1,"2":2,"a":3,"1":4}'],
  ['blanks inside', '{ "a" : [ 1 ,\t2 ] ,\n"b":{ } }'],
  ['escapes as they were spelled', String.raw`"\u0041\/\u00e4ä\ud83d\ude00😀\b"`],
  ['a lone surrogate', String.raw`"\ud800 and \udfff"`],
  ['a lone surrogate in a key', String.raw`{"\udfff":"\ud800"}`],
  ['an escaped NUL', String.raw`"\u0000"`],
  ['text outside the BMP', '"𝄞 \u2028 \u2029"'],
  ['deep nesting', '['.repeat(DEPTH) + ']'.repeat(DEPTH)],
  ['an empty key', '{"":{"":[]}}'],
  ['a text that looks like the end of its item', String.raw`"},{\"queue\":\"x\"}]"`],
];

/** All of them in one payload. */
export const VERBATIM_TEXT = `[ ${VERBATIM.map(([, text]) => text).join(' ,')}]`;
