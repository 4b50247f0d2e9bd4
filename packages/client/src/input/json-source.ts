// Works on the text of JSON, for tools that must keep a payload's digits and the order of its keys. Nothing here
// recurses, however deeply a payload is nested.

import { mintId } from '../platform/ids.ts';

/** The members of a response that hold a user's JSON. */
const PAYLOAD_NAME = /^"(?:data|payload|value)"$/;

/** Like `JSON.parse`, but each payload is what `read` makes of its text. A string that JavaScript spells the same stays one. */
export function parsePayloadsWith(
  text: string,
  read: (text: string) => unknown,
  names = PAYLOAD_NAME,
): unknown {
  // A payload passes through `JSON` as a string with this prefix and its index. No input can know it.
  const mark = `${mintId()}:`;
  const payloads: unknown[] = [];
  let marked = '';
  let from = 0;
  for (let at = text.indexOf('"'); at >= 0; at = text.indexOf('"', at)) {
    const nameEnd = stringEnd(text, at);
    const isPayload = text[nameEnd] === ':' && names.test(text.slice(at, nameEnd));
    at = isPayload ? valueEnd(text, nameEnd + 1) : nameEnd;
    if (!isPayload) continue;
    const raw = text.slice(nameEnd + 1, at).trim();
    if (raw[0] === '"' && JSON.stringify(JSON.parse(raw)) === raw) continue;
    marked += `${text.slice(from, nameEnd + 1)}"${mark}${payloads.push(read(raw)) - 1}"`;
    from = at;
  }
  if (from === 0) return JSON.parse(text);
  return JSON.parse(marked + text.slice(from), (_key, it: unknown) =>
    typeof it === 'string' && it.startsWith(mark) ? payloads[Number(it.slice(mark.length))] : it,
  );
}

/** The text of each member of an object; none for another value. `text` must be valid JSON. */
export function membersOf(text: string): Map<string, string> {
  const members = new Map<string, string>();
  if (text[0] !== '{') return members;
  for (let at = text.indexOf('"'); at >= 0; at = text.indexOf('"', at)) {
    const nameEnd = stringEnd(text, at);
    const raw = text.slice(at + 1, nameEnd - 1);
    const name = raw.includes('\\') ? (JSON.parse(`"${raw}"`) as string) : raw;
    const start = text.indexOf(':', nameEnd) + 1;
    at = valueEnd(text, start);
    members.set(name, text.slice(start, at).trim());
  }
  return members;
}

/** Valid JSON without the white space between its tokens. */
export function compact(text: string): string {
  const parts: string[] = [];
  let from = 0;
  for (let at = text.indexOf('"'); at >= 0; at = text.indexOf('"', from)) {
    parts.push(text.slice(from, at).replaceAll(/\s/g, ''));
    from = stringEnd(text, at);
    parts.push(text.slice(at, from));
  }
  return parts.join('') + text.slice(from).replaceAll(/\s/g, '');
}

/** How deeply the arrays and objects of valid JSON are nested. */
export function depthOf(text: string): number {
  let [depth, deepest] = [0, 0];
  for (let at = 0; at < text.length; at = text[at] === '"' ? stringEnd(text, at) : at + 1) {
    depth += nestingOf(text[at]!);
    deepest = Math.max(deepest, depth);
  }
  return deepest;
}

/** 1 for an opening bracket, -1 for a closing one, else 0. */
export function nestingOf(character: string): number {
  if (character === '{' || character === '[') return 1;
  return character === '}' || character === ']' ? -1 : 0;
}

/** The position of the comma or bracket that follows the member's value at `start`. */
function valueEnd(text: string, start: number): number {
  let depth = 0;
  for (let at = start; at < text.length; at = text[at] === '"' ? stringEnd(text, at) : at + 1) {
    depth += nestingOf(text[at]!);
    if (depth < 0 || (depth === 0 && text[at] === ',')) return at;
  }
  return text.length;
}

/** The position after the string that opens at `start`. */
export function stringEnd(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1;
    while (text[before] === '\\') before -= 1;
    if ((at - before) % 2 === 1) return at + 1;
  }
  return text.length + 1;
}
