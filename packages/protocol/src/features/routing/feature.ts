// Routes, by which one queue gets copies of the matching messages of others: a command and the stored records.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** The limits of routes. `routesMax` is for one tenant, and `bytesMax` for the filters of one route. */
export const ROUTE_LIMITS = {
  sourcesMax: 16,
  readersMax: 64,
  depthMax: 8,
  routesMax: 1024,
  bytesMax: 65_536,
} as const;

const POSITION = field.struct({ entry: field.uint, start: field.uint, ordinal: field.uint });

/** A place in commit order: a log index, a block's start in that entry's payload, and a message of that block. */
export type LogPosition = ReturnType<typeof POSITION.load>;

const RULE = field.struct({
  source: field.uint,
  /** The JSON text of the filter's normal form. */
  where: field.text,
  partitionBy: field.text,
  /** Older messages are left out, and were not read by an earlier rule. 0 is unknown unless `from` is the start of the log. */
  sinceUs: field.uint,
  from: POSITION,
  /** Set once the rule was replaced. It still applies to the messages before this position. */
  until: field.optional(POSITION),
});

/** What a route copies from one source, in one stretch of the log. */
export type RouteRule = ReturnType<typeof RULE.load>;

/** A deleted source, which is read again once a queue has its name. `source` is the number that it had. */
const AWAITED = field.struct({
  name: field.text,
  source: field.uint,
  where: field.text,
  partitionBy: field.text,
});

const PROGRESS = {
  /** Everything before it has been copied or left out. */
  position: POSITION,
  /** No message from that position on is older. */
  floorUs: field.uint,
};

const ROUTE_PUT = storedRecord(
  'routePut',
  {
    queue: field.uint,
    /** The filtered group, if the queue is the hidden one of a group. */
    group: field.optional(field.text),
    /** Empty once the queue has stopped reading. */
    rules: field.list(RULE),
    /** Every queue that it has ever read, and whether all copies kept the names of their partitions. Source 0 stands for deleted ones, and for pushes. */
    origins: field.list(field.struct({ source: field.uint, isSame: field.boolean })),
    /** For each rule: the end of its source's newest append. */
    ends: field.list(POSITION),
    ...PROGRESS,
  },
  { awaited: field.list(AWAITED) },
);

const ROUTES_ADVANCED = storedRecord('routesAdvanced', {
  queues: field.list(field.uint),
  ...PROGRESS,
});

const ROUTE_HEALTH = storedRecord(
  'routeHealth',
  {
    queue: field.uint,
    /** Why the route cannot go on. */
    stall: field.optional(field.text),
    /** Matches without a usable partition name, and messages that were removed before the route had read them. */
    unrouted: field.uint,
    expired: field.uint,
  },
  {
    /** Once set, it stays for the route. */
    expiredIsUpperBound: field.boolean,
  },
);

const MESSAGES_REMOVED = storedRecord('messagesRemoved', {
  queue: field.uint,
  /** The newest entry that has lost a message of the queue. The feed reports it. */
  through: field.uint,
});

const QUEUE_LOST = storedRecord('queueLost', {
  /** Each is absent in a checkpoint's row for the queues whose tenant or name is forgotten. */
  tenant: field.optional(field.text),
  name: field.optional(field.text),
  /** The newest entry with a message of the deleted queue. 0 forgets all queues of the tenant. */
  through: field.uint,
});

const FILTER_DELETED = storedRecord('filterDeleted', {
  tenant: field.text,
  /** A checkpoint's row for a deleted filtered group. Without it, the effect forgets those of the tenant. */
  key: field.optional(field.text),
});

/** From cluster version 6 on, it replaces the `queueLost` of a deletion. */
const DELETED_QUEUE_PUT = storedRecord('deletedQueuePut', {
  tenant: field.text,
  name: field.text,
  through: field.uint,
});

const DELETED_QUEUE_ROWS = storedRecord('deletedQueueRows', { rows: field.bytes });

/** A partition of a reading queue has got a message that was sent directly to `queue`, or its copy. */
const DIRECTLY_SENT = storedRecord('directlySent', { partition: field.uint, queue: field.uint });

const DIRECTLY_SENT_ROWS = storedRecord('directlySentRows', { rows: field.bytes });

/** Changes the filter of a filtered group. */
export interface SetFilterCommand {
  readonly kind: 'setFilter';
  readonly queue: string;
  readonly group: string;
  /** The JSON text of the normal form. */
  readonly where: string;
  /** Where the group starts if it has to be created. Without it, the group must exist. */
  readonly start: 'now' | 'all' | undefined;
}

const SET_FILTER_OUTCOME = storedRecord('setFilter', { found: field.boolean });

const SET_FILTER: FeatureCommandTraits<SetFilterCommand, RecordOf<typeof SET_FILTER_OUTCOME>> = {
  kind: 'setFilter',
  outcome: SET_FILTER_OUTCOME,
  priority: 'store',
  growsDisk: false,
  namedQueues: ({ queue }) => [queue],
};

/** The command and effects of routes. A pop and a configuration create them. */
export const ROUTING = {
  commands: [SET_FILTER],
  effects: [
    ROUTE_PUT,
    ROUTES_ADVANCED,
    ROUTE_HEALTH,
    MESSAGES_REMOVED,
    QUEUE_LOST,
    DELETED_QUEUE_PUT,
    DELETED_QUEUE_ROWS,
    FILTER_DELETED,
    DIRECTLY_SENT,
    DIRECTLY_SENT_ROWS,
  ],
} as const satisfies ProtocolFeature;
