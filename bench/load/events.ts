// Realistic payloads: JSON events of a shop with varied values, which compress as real ones do.

const TYPES = ['order.created', 'order.paid', 'cart.updated', 'item.viewed', 'refund.requested'];
const CURRENCIES = ['EUR', 'USD', 'GBP', 'JPY', 'CHF', 'SEK'];
const COUNTRIES = ['DE', 'US', 'GB', 'FR', 'IT', 'ES', 'NL', 'JP', 'BR', 'IN', 'SE', 'PL'];
const CHANNELS = ['web', 'ios', 'android', 'store', 'partner'];
const WORDS =
  'leave at the door gift wrap call before delivery second floor no bell invoice by mail fragile'.split(
    ' ',
  );

/** Returns an integer in [0, bound). */
type RandomBelow = (bound: number) => number;

/**
 * The members of a random event, each with a leading comma, in exactly `size` characters. The last member is a
 * text `x`, so `size` is at least that of `,"x":""`.
 */
export function eventMembers(size: number, below: RandomBelow): string {
  const pick = (values: readonly string[]): string => values[below(values.length)]!;
  const members = [
    `,"type":"${pick(TYPES)}"`,
    `,"orderId":"ord_${below(2 ** 31).toString(36)}"`,
    `,"amount":${below(50_000) / 100}`,
    `,"currency":"${pick(CURRENCIES)}"`,
    `,"country":"${pick(COUNTRIES)}"`,
    `,"channel":"${pick(CHANNELS)}"`,
    `,"sku":"SKU-${below(100_000)}"`,
    `,"quantity":${1 + below(9)}`,
    `,"returning":${below(2) === 1}`,
  ];
  let left = size - ',"x":""'.length;
  let text = '';
  for (const member of members) {
    if (member.length > left) break;
    text += member;
    left -= member.length;
  }
  let note = '';
  while (note.length < left) note += `${pick(WORDS)} `;
  return `${text},"x":"${note.slice(0, left)}"`;
}
