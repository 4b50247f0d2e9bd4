// All sections, in the order of docs/reference/wire-contract.md.

import type { Section } from '../rule.ts';
import { ACK } from './ack.ts';
import { ADDITIONS } from './additions.ts';
import { BINARY_FORMS } from './binary-forms.ts';
import { CONFIGURE } from './configure.ts';
import { CONSUMER_GROUPS } from './consumer-groups.ts';
import { CONVENTIONS } from './conventions.ts';
import { DEAD_LETTERS } from './dead-letters.ts';
import { DEDUP } from './dedup.ts';
import { DELETE_QUEUE } from './delete-queue.ts';
import { DELIVERY } from './delivery.ts';
import { ENCRYPTION } from './encryption.ts';
import { EPHEMERAL } from './ephemeral.ts';
import { FETCH } from './fetch.ts';
import { FIND } from './find.ts';
import { FLOW_CONTROL } from './flow-control.ts';
import { POOLS } from './pools.ts';
import { FEED } from './feed.ts';
import { JOBS } from './jobs.ts';
import { KEYS } from './keys.ts';
import { KV } from './kv.ts';
import { LABELS } from './labels.ts';
import { LEASE } from './lease.ts';
import { LEASE_ACKS } from './lease-acks.ts';
import { MESSAGES } from './messages.ts';
import { MONITORING } from './monitoring.ts';
import { POP } from './pop.ts';
import { POP_MODE } from './pop-mode.ts';
import { PUSH } from './push.ts';
import { QUEUE_RESOURCES } from './queue-resources.ts';
import { QUOTAS } from './quotas.ts';
import { REPAIR_AND_PURGE } from './repair-and-purge.ts';
import { RETENTION } from './retention.ts';
import { SCHEDULES } from './schedules.ts';
import { STREAMS } from './streams.ts';
import { TIMERS } from './timers.ts';
import { TRACES } from './traces.ts';
import { TRANSACTION } from './transaction.ts';

/** Every section. */
export const SECTIONS: readonly Section[] = [
  CONVENTIONS,
  PUSH,
  ENCRYPTION,
  POP,
  ACK,
  DELIVERY,
  LEASE_ACKS,
  LEASE,
  TRANSACTION,
  CONFIGURE,
  DELETE_QUEUE,
  QUEUE_RESOURCES,
  MONITORING,
  DEAD_LETTERS,
  CONSUMER_GROUPS,
  MESSAGES,
  FIND,
  FETCH,
  DEDUP,
  RETENTION,
  LABELS,
  EPHEMERAL,
  POP_MODE,
  ADDITIONS,
  QUOTAS,
  KV,
  FEED,
  KEYS,
  TIMERS,
  JOBS,
  TRACES,
  STREAMS,
  BINARY_FORMS,
  SCHEDULES,
  FLOW_CONTROL,
  REPAIR_AND_PURGE,
  POOLS,
];
