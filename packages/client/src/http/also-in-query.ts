// By the last parameter of a path and the segment before it, the query parameter for a name that it cannot hold.
// `npm run openapi` generates this file: do not edit it.

export const ALSO_IN_QUERY: Readonly<Record<string, string>> = {
  'partitions/:partition': 'partition',
  'keys/:key': 'key',
  ':queue/:timerKey': 'key',
};
