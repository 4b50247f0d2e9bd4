// The position of a log's last entry, by which elections compare logs (dissertation 3.6.1).

/** The index and term of an entry; both are 0 for an empty log. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

export const NO_POSITION: Position = { index: 0, term: 0 };

/** Whether a log that ends at `a` is older than one that ends at `b`. */
export function isOlder(a: Position, b: Position): boolean {
  return a.term < b.term || (a.term === b.term && a.index < b.index);
}

/** The newer of two positions. */
export function newerOf(a: Position, b: Position): Position {
  return isOlder(a, b) ? b : a;
}
