// By route, the query parameter for a name that the last parameter of the path cannot hold.
// `npm run openapi` generates this file: do not edit it.

export const ALSO_IN_QUERY: Readonly<Record<string, string>> = {
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/seek': 'partition',
  'GET /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/explain': 'partition',
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause': 'partition',
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/resume': 'partition',
  'GET /api/v1/pools/:pool/keys/:key': 'key',
  'PUT /api/v1/pools/:pool/keys/:key': 'key',
  'DELETE /api/v1/pools/:pool/keys/:key': 'key',
  'POST /api/v1/pools/:pool/keys/:key/pause': 'key',
  'POST /api/v1/pools/:pool/keys/:key/resume': 'key',
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/pause-key': 'partition',
  'POST /api/v1/consumer-groups/:group/queues/:queue/partitions/:partition/repair': 'partition',
  'DELETE /api/v1/resources/queues/:queue/partitions/:partition': 'partition',
  'GET /api/v1/timers/:queue/:timerKey': 'key',
  'DELETE /api/v1/timers/:queue/:timerKey': 'key',
};
