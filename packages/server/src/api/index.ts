// Every operation, in the order of the document.

import type { Operation } from './operation.ts';
import { ACK_OPERATIONS } from './ack/routes.ts';
import { CLUSTER_OPERATIONS } from './cluster/routes.ts';
import { EPHEMERAL_OPERATIONS } from './ephemeral/routes.ts';
import { GROUP_OPERATIONS } from './consumer-groups/routes.ts';
import { DEAD_LETTER_OPERATIONS } from './dead-letters/routes.ts';
import { MESSAGE_OPERATIONS } from './messages/routes.ts';
import { NODE_OPERATIONS } from './node/routes.ts';
import { POP_OPERATIONS } from './pop/routes.ts';
import { POP_MODE_OPERATIONS } from './pop-mode/routes.ts';
import { PUSH_OPERATIONS } from './push/routes.ts';
import { QUEUE_OPERATIONS } from './queues/routes.ts';

/** All of them. A new route needs one here; a test says so. */
export const OPERATIONS: readonly Operation[] = [
  ...PUSH_OPERATIONS,
  ...POP_OPERATIONS,
  ...ACK_OPERATIONS,
  ...QUEUE_OPERATIONS,
  ...DEAD_LETTER_OPERATIONS,
  ...GROUP_OPERATIONS,
  ...POP_MODE_OPERATIONS,
  ...MESSAGE_OPERATIONS,
  ...EPHEMERAL_OPERATIONS,
  ...CLUSTER_OPERATIONS,
  ...NODE_OPERATIONS,
];
