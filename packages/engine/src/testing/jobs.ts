// A submit of jobs for tests.

import { encodeUtf8 } from '@queen-ts/base';
import { DEFAULT_TENANT, Findings, SEALING } from '@queen-ts/protocol';
import type { CommandOf, Id128 } from '@queen-ts/protocol';
import { parseJobs } from '@queen-ts/protocol/internal';

/** The command for the items of `POST /jobs`, from a node that stores plain text. The default queue is `q`. */
export function jobsCommand(items: readonly object[], idBase: Id128): CommandOf<'jobs'> {
  const body = encodeUtf8(
    JSON.stringify({ jobs: items.map((it) => ({ queue: 'q', payload: 1, ...it })) }),
  );
  const command = parseJobs(
    body,
    { mintIds: () => idBase, producerSub: null, tenant: DEFAULT_TENANT },
    new Findings(),
  );
  return { ...command, items: command.items.map((it) => ({ ...it, sealing: SEALING.WAIVED })) };
}
