// By a parameter of a path with the word before it, the query parameter for a name that the path cannot hold.
// `npm run openapi` generates this file: do not edit it.

export const ALSO_IN_QUERY: Readonly<Record<string, string>> = {
  'partitions/:partition': 'partition',
  'keys/:key': 'key',
  '/:timerKey': 'key',
};
