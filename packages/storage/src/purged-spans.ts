// Where records were purged whose space was not given back yet. One range over all of them would hide a place
// that is worth rewriting behind whatever is retained between it and another one.

/** Spans that are told apart; beyond that the closest ones are joined. */
const SPANS_MAX = 64;

/** So many bytes were purged of the records with indexes in [from, to]. */
export interface PurgedSpan {
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
}

/** The same purges as a bounded number of spans, ascending and apart. */
export function joinSpans(spans: readonly PurgedSpan[]): PurgedSpan[] {
  const apart = joinWithin(
    spans.toSorted((a, b) => a.from - b.from),
    1,
  );
  const gap = gapsOf(apart).toSorted((a, b) => b - a)[SPANS_MAX - 1];
  return gap === undefined ? apart : joinWithin(apart, gap);
}

/** One span over all of them; of no bytes if there are none. */
export function spanOver(spans: readonly PurgedSpan[]): PurgedSpan {
  return {
    from: Math.min(...spans.map(({ from }) => from)),
    to: Math.max(...spans.map(({ to }) => to)),
    bytes: spans.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

/** Ascending spans before and after their widest gap; nothing if there is no gap. */
export function splitSpans(spans: readonly PurgedSpan[]): PurgedSpan[][] {
  const gaps = gapsOf(spans);
  const position = gaps.indexOf(Math.max(...gaps)) + 1;
  return position === 0 ? [] : [spans.slice(0, position), spans.slice(position)];
}

function joinWithin(sorted: readonly PurgedSpan[], gapMax: number): PurgedSpan[] {
  const joined: PurgedSpan[] = [];
  for (const span of sorted) {
    const last = joined.at(-1);
    if (last === undefined || span.from - last.to > gapMax) joined.push(span);
    else joined[joined.length - 1] = spanOver([last, span]);
  }
  return joined;
}

function gapsOf(spans: readonly PurgedSpan[]): number[] {
  return spans.slice(1).map(({ from }, i) => from - (spans[i]?.to ?? 0));
}
