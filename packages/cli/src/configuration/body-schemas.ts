// The JSON Schemas of the bodies that `apply` sends, with the keywords by which it reads a file.
// `npm run openapi` generates this file: do not edit it.

export const BODY_SCHEMAS = {
  pool: {
    type: 'object',
    properties: {
      name: { type: 'string' },
      key: { type: 'string' },
      groups: {
        type: 'array',
        items: {
          type: 'object',
          properties: {
            queue: { type: 'string' },
            group: { type: 'string' },
            key: { type: 'string' },
          },
          required: ['queue'],
        },
      },
      perKey: {
        type: 'object',
        properties: {
          concurrency: { type: 'integer', minimum: 1, maximum: 1000000 },
          rate: {
            type: 'object',
            properties: {
              count: { type: 'integer', minimum: 1, maximum: 100000 },
              perMs: { type: 'integer', minimum: 1, maximum: 86400000 },
              burst: { type: 'integer', minimum: 1, maximum: 100000 },
            },
            required: ['count', 'perMs'],
          },
        },
      },
      total: {
        type: 'object',
        properties: {
          concurrency: { type: 'integer', minimum: 1, maximum: 1000000 },
          rate: {
            type: 'object',
            properties: {
              count: { type: 'integer', minimum: 1, maximum: 100000 },
              perMs: { type: 'integer', minimum: 1, maximum: 86400000 },
              burst: { type: 'integer', minimum: 1, maximum: 100000 },
            },
            required: ['count', 'perMs'],
          },
        },
      },
    },
    required: ['key', 'groups'],
  },
  poolKey: {
    type: 'object',
    properties: {
      concurrency: { type: 'integer', minimum: 1, maximum: 1000000 },
      rate: {
        type: 'object',
        properties: {
          count: { type: 'integer', minimum: 1, maximum: 100000 },
          perMs: { type: 'integer', minimum: 1, maximum: 86400000 },
          burst: { type: 'integer', minimum: 1, maximum: 100000 },
        },
        required: ['count', 'perMs'],
      },
      weight: { type: 'integer', minimum: 1, maximum: 1000 },
    },
  },
  limits: {
    type: 'object',
    properties: {
      rate: {
        type: 'object',
        properties: {
          count: { type: 'integer', minimum: 1, maximum: 100000 },
          perMs: { type: 'integer', minimum: 1, maximum: 86400000 },
          burst: { type: 'integer', minimum: 1, maximum: 100000 },
        },
        required: ['count', 'perMs'],
      },
      partitionRate: {
        type: 'object',
        properties: {
          count: { type: 'integer', minimum: 1, maximum: 100000 },
          perMs: { type: 'integer', minimum: 1, maximum: 86400000 },
          burst: { type: 'integer', minimum: 1, maximum: 100000 },
        },
        required: ['count', 'perMs'],
      },
      maxInFlight: { type: 'integer', minimum: 1, maximum: 1000000 },
    },
  },
  mode: {
    type: 'object',
    properties: {
      mode: { type: 'string', enum: ['ordered', 'pop'] },
      options: {
        type: 'object',
        properties: {
          invisibleMs: { type: 'integer', minimum: 100, maximum: 43200000 },
          maxInvisibleMs: { type: 'integer', minimum: 100, maximum: 43200000 },
          maxInFlight: { type: 'integer', minimum: 1, maximum: 20000 },
          maxUnsettled: { type: 'integer', minimum: 1, maximum: 100000 },
          shareWorkers: { type: 'integer', minimum: 0, maximum: 20000 },
          maxDeliveries: { type: 'integer', minimum: 0, maximum: 1000000 },
          retryLimit: { type: 'integer', minimum: 0, maximum: 1000000 },
          backoffMs: { type: 'array', items: { type: 'integer', minimum: 0, maximum: 604800000 } },
          expiryBackoffMs: {
            type: 'array',
            items: { type: 'integer', minimum: 0, maximum: 604800000 },
          },
          lateAck: { type: 'string', enum: ['reject', 'accept'] },
          deadLetter: { type: 'string', enum: ['inherit', 'on', 'off'] },
        },
      },
      optionsMode: { type: 'string', enum: ['merge', 'replace'] },
      inFlight: { type: 'string', enum: ['refuse', 'drain', 'force'] },
      drainTimeoutMs: { type: 'integer', minimum: 0, maximum: 43200000 },
      expectedVersion: { type: 'integer', minimum: 0 },
      dryRun: { type: 'boolean' },
    },
    required: ['mode'],
  },
  subscription: {
    type: 'object',
    properties: {
      subscriptionTimestamp: { type: 'string' },
      queue: { type: 'string' },
      where: {},
      start: { type: 'string', enum: ['now', 'all'] },
    },
  },
  key: {
    type: 'object',
    properties: {
      grants: {
        type: 'array',
        items: {
          type: 'object',
          properties: {
            queue: { type: 'string' },
            kv: { type: 'string' },
            timers: { type: 'string' },
            partition: { type: 'string' },
            group: { type: 'string' },
            key: { type: 'string' },
            ops: {
              type: 'array',
              items: {
                type: 'string',
                enum: ['produce', 'prioritize', 'notify', 'consume', 'read', 'write'],
              },
            },
          },
          required: ['ops'],
        },
      },
      limits: {
        type: 'object',
        properties: {
          key_rps: { type: 'integer', minimum: 1, maximum: 1000000 },
          key_burst: { type: 'integer', minimum: 1, maximum: 1000000 },
          sub_rps: { type: 'integer', minimum: 1, maximum: 1000000 },
          sub_burst: { type: 'integer', minimum: 1, maximum: 1000000 },
        },
      },
      token_ttl_max_s: { type: 'integer', minimum: 1, maximum: 31536000 },
      cluster_id: { type: 'string' },
      name: { type: 'string' },
      key_hash: { type: 'string' },
    },
    required: ['grants', 'name', 'key_hash'],
  },
  ephemeral: {
    type: 'object',
    properties: {
      queue: { type: 'string' },
      options: {
        type: 'object',
        properties: {
          maxBytes: { type: 'integer', minimum: 0 },
          maxLength: { type: 'integer', minimum: 0 },
          policy: { type: 'string', enum: ['reject', 'dropOldest'] },
          ttlSeconds: { type: 'integer', minimum: 0 },
          leaseSeconds: { type: 'integer', minimum: 0 },
          retryLimit: { type: 'integer', minimum: 0 },
          windowBuffer: {
            type: 'object',
            properties: {
              ms: { type: 'integer', minimum: 0 },
              count: { type: 'integer', minimum: 0 },
            },
            required: ['ms', 'count'],
          },
        },
      },
    },
    required: ['queue'],
  },
  schedule: {
    type: 'object',
    properties: {
      queue: { type: 'string' },
      payload: {},
      partition: { type: 'string' },
      headers: { type: 'object', additionalProperties: { type: 'string' } },
      priority: { type: 'integer', minimum: 0, maximum: 9 },
      cron: { type: 'string' },
      timezone: { type: 'string' },
      everyMs: { type: 'integer', minimum: 1000, maximum: 315360000000 },
      missed: { type: 'string', enum: ['latest', 'all', 'none'] },
      skipIfUnfinished: { type: 'boolean' },
      job: { type: 'boolean' },
    },
    required: ['queue', 'payload'],
  },
  quotas: {
    type: 'object',
    properties: {
      durable: {
        type: 'object',
        properties: {
          enabled: { type: 'boolean' },
          maxQueues: { type: 'integer', minimum: 0 },
          maxBytes: { type: 'integer', minimum: 0 },
          maxMessagesPerSecond: { type: 'integer', minimum: 1, maximum: 1000000000 },
        },
      },
      kv: {
        type: 'object',
        properties: {
          enabled: { type: 'boolean' },
          maxRows: { type: 'integer', minimum: 0 },
          maxBytes: { type: 'integer', minimum: 0 },
          maxTimers: { type: 'integer', minimum: 0 },
          maxTimerHorizonSeconds: { type: 'integer', minimum: 0 },
          maxReadsPerSecond: { type: 'integer', minimum: 1, maximum: 1000000000 },
          maxWritesPerSecond: { type: 'integer', minimum: 1, maximum: 1000000000 },
        },
      },
      streams: {
        type: 'object',
        properties: { enabled: { type: 'boolean' }, maxQueries: { type: 'integer', minimum: 0 } },
      },
    },
  },
} as const;
