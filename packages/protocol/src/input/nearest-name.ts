// Finds the known field or parameter that an unknown name was probably meant to be.

/** A longer name resembles nothing; this bounds the work for one name. */
const NAME_LENGTH_MAX = 48;

/** A shorter name occurs inside others by chance (`id`, `task`). */
const CONTAINED_LENGTH_MIN = 5;

/** What other brokers and clients call the same thing, in folded form. */
const SYNONYMS: readonly (readonly string[])[] = [
  ['payload', 'data', 'body', 'message', 'value'],
  ['items', 'messages', 'records'],
  ['acknowledgments', 'acks', 'items'],
  ['queue', 'topic'],
  ['timezone', 'tz'],
  ['partition', 'key'],
  ['consumergroup', 'group', 'groupid', 'groupname', 'cg'],
  ['transactionid', 'txn', 'txnid', 'dedupid', 'deduplicationid', 'idempotencykey'],
  ['encryptionenabled', 'encrypted'],
  ['status', 'success', 'state', 'result', 'outcome'],
  ['leasetime', 'leaseseconds', 'visibilitytimeout', 'seconds'],
  ['batch', 'limit', 'max', 'count'],
  ['timestamp', 'ts', 'time', 'at', 'date', 'position', 'tobeginning', 'tostart', 'earliest'],
];

/** A name without case and separators: `lease_time` and `LeaseTime` are both `leasetime`. */
export function folded(name: string): string {
  return name.toLowerCase().replaceAll(/[\s_.[\]-]/g, '');
}

/** Whether `name` is `known` but for case, separators and a typo or two. */
export function isMisspelling(name: string, known: string): boolean {
  if (name.length > NAME_LENGTH_MAX) return false;
  const [a, b] = [folded(name), folded(known)];
  const typosMax = Math.min(2, Math.floor(Math.min(a.length, b.length) / 4));
  return Math.abs(a.length - b.length) <= typosMax && isWithinEdits(a, b, typosMax);
}

/** The name of `known` that `name` resembles most; undefined when it resembles none. */
export function nearestName(name: string, known: readonly string[]): string | undefined {
  if (name.length > NAME_LENGTH_MAX) return undefined;
  const sent = folded(name);
  const synonyms = SYNONYMS.filter((names) => names.includes(sent)).flat();
  return (
    known.find((candidate) => folded(candidate) === sent) ??
    known.find((candidate) => isMisspelling(name, candidate)) ??
    known.find((candidate) => synonyms.includes(folded(candidate))) ??
    known.find((candidate) => overlaps(sent, folded(candidate)))
  );
}

function overlaps(a: string, b: string): boolean {
  return Math.min(a.length, b.length) >= CONTAINED_LENGTH_MIN && (a.includes(b) || b.includes(a));
}

/** Whether so many insertions, deletions, replacements and swaps of neighbours turn `a` into `b`. */
function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (a === b) return true;
  if (edits === 0) return false;
  let at = 0;
  while (a[at] === b[at]) at += 1;
  const fitsAfter = (inA: number, inB: number): boolean =>
    isWithinEdits(a.slice(at + inA), b.slice(at + inB), edits - 1);
  const isSwap = a[at] === b[at + 1] && a[at + 1] === b[at];
  return fitsAfter(1, 1) || fitsAfter(1, 0) || fitsAfter(0, 1) || (isSwap && fitsAfter(2, 2));
}
