import { SeededRng } from '@queen-ts/base';
import { openDataDirectory } from '@queen-ts/storage';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { keyIdsOf } from '../security/encryption/sealed-bytes.ts';
import { startThread } from './start-thread.ts';

test("the log thread compresses no record that holds a payload sealed with the node's key", async () => {
  const path = await mkdtemp(join(tmpdir(), 'queen-log-thread-'));
  const options = { path, nodeId: 1, rng: new SeededRng(1), schedule: () => () => {} };
  const directory = await openDataDirectory(options);
  onTestFinished(() => directory.close().then(() => rm(path, { recursive: true })));
  const keyIds = keyIdsOf({ encryptionKey: new Uint8Array(32).fill(7) });
  const log = await directory.openLog({ thread: { start: () => startThread('log', keyIds) } });

  const payloads = [new Uint8Array(20_000), new Uint8Array(20_000)];
  payloads[1].set(keyIds[0], 9000);
  const entry = { term: 1, type: 'command', head: new Uint8Array(0) };
  await log.append(payloads.map((payload, i) => ({ ...entry, index: i + 1, payload })));
  const { reader } = log.view();
  const [plain, sealed] = [1, 2].map((index) => reader.header(index).packing.storedBytes);
  expect(plain).toBeLessThan(1000);
  expect(sealed).toBeGreaterThan(20_000);
});
