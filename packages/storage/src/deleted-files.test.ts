// The last close of a deleted file frees its blocks, so it must not run on the caller's thread.

import { close, closeSync, openSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SpillFile } from './directory/spill-file.ts';
import { FailureLatch } from './failure-latch.ts';
import { SegmentDirectory } from './messages/segment-files.ts';

vi.mock('node:fs', { spy: true });

const USES = {
  'a segment': async (root) => {
    const files = new SegmentDirectory(root);
    await writeFile(files.pathOf(1), 'x');
    files.readSync(1, 0, 1);
    await files.remove(1);
  },
  'a spill file': (root) => new SpillFile(join(root, 'spill'), new FailureLatch(() => {})).close(),
};

it.each(Object.keys(USES))('closes %s in the background', async (name) => {
  const root = await mkdtemp(join(tmpdir(), 'queen-deleted-'));
  onTestFinished(() => rm(root, { recursive: true }));
  vi.clearAllMocks();
  await USES[name](root);
  const [{ value: descriptor }] = vi.mocked(openSync).mock.results;
  expect(closeSync).not.toHaveBeenCalled();
  expect(close).toHaveBeenCalledExactlyOnceWith(descriptor, expect.any(Function));
});
