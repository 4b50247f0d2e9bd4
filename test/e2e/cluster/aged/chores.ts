// What happens to an aged cluster beside the faults of its processes: deletions, damaged segments and a full disk.

import { randomBelow } from '@queen-ts/base';
import type { Rng } from '@queen-ts/base';
import { open, readdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { runTool } from '../../../support/mount.ts';
import type { WorkloadKind } from '../chaos/workloads.ts';
import type { MemberProcess } from '../harness/member-process.ts';
import { Findings } from '../history/verdict.ts';
import type { MemberClient } from '../workloads/member-client.ts';
import { EntityQueue, persist } from './entity-queue.ts';
import type { Shape } from './entity-queue.ts';
import { repeat } from './timing.ts';
import type { Timing } from './timing.ts';

/** Above the default high watermark, even with the allowance for the copies of a conversion. */
const FULL_SHARE = 0.9;
const FULL_MS = 10_000;
const REPAIRED = 'a damaged segment was repaired';

/** Returns whether the chore had its effect. */
type Turn = (client: MemberClient, rng: Rng, findings: Findings) => Promise<boolean>;

/** Fills a queue beside the others, and deletes it. The next turn uses its name again, from offset 0. */
export function deletions(timing: Timing, shape: Shape): WorkloadKind {
  return chore('deleted queue', timing, async (client, rng, findings) => {
    const queue = new EntityQueue(shape);
    await queue.produce(client, rng, AbortSignal.timeout(timing.gapMs / 2));
    await persist(client, 'DELETE', `/resources/queues/${shape.name}`);
    const { status, details } = queue.findings.verdict({});
    findings.expect(status === 'PASS', () => details.join('; '));
    return true;
  });
}

/** Changes one bit of a segment. It is always the same member's, so a good copy remains. */
export function damage(timing: Timing, member: MemberProcess): WorkloadKind {
  const folder = join(member.dataDirectory, 'messages');
  const flip = async (rng: Rng): Promise<void> => {
    const names = (await readdir(folder)).filter((name) => name.endsWith('.segment'));
    await using file = await open(join(folder, names[randomBelow(rng, names.length)]!), 'r+');
    const position = randomBelow(rng, (await file.stat()).size);
    const { buffer } = await file.read(Buffer.alloc(1), { position });
    await file.write(Uint8Array.of(buffer[0]! ^ 1), { position });
  };
  // The node may be writing or deleting the file.
  const turn: Turn = (_, rng) =>
    flip(rng).then(
      () => true,
      () => false,
    );
  return chore('repaired segment', timing, turn, () => member.log.split(REPAIRED).length - 1);
}

/** Fills the disk of a member, which must be its own. */
export function fullDisk(timing: Timing, { dataDirectory }: MemberProcess): WorkloadKind {
  return chore('full disk', timing, async (client) => {
    const filler = join(dataDirectory, 'filler');
    const { bsize, blocks, bavail } = await statfs(dataDirectory);
    const bytes = Math.floor(bsize * (bavail - (1 - FULL_SHARE) * blocks));
    await runTool('fallocate', '--length', String(bytes), filler);
    await pause(FULL_MS);
    const body = { items: [{ queue: 'probe', payload: 1 }] };
    const { outcome } = await client.ask('POST', '/api/v1/push', { body });
    await rm(filler);
    return outcome.kind === 'refused' && outcome.reason.startsWith('507');
  });
}

/** @param count counts the effects in the end, if a turn cannot see its own. */
function chore(name: string, timing: Timing, turn: Turn, count?: () => number): WorkloadKind {
  const findings = new Findings();
  let effects = 0;
  const make: WorkloadKind['make'] = (context) => ({
    reads: [],
    prepare: async () => {},
    run: (signal) => {
      const [client, rng] = [context.client(), context.rng()];
      return repeat(timing, rng, signal, async () => {
        if (await turn(client, rng, findings)) effects += 1;
      });
    },
    settle: async () => {},
    judge: () => {
      const checked = count?.() ?? effects;
      return [{ checker: name, ...findings.verdict({ [name]: checked }), checked }];
    },
  });
  return { name, make };
}
