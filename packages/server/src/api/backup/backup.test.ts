// The backup route over a stand-in for the snapshot: who gets one, and that it is always closed.

import { expect, test, vi } from 'vitest';
import { createApp } from '../../app.ts';
import { createRegistry } from '../../metrics/registry.ts';
import { testEdge } from '../../testing/test-edge.ts';

const PATH = '/api/v1/system/backup';

function appWith(next: () => Promise<Uint8Array | undefined>) {
  const close = vi.fn(() => Promise.resolve());
  const position = { index: 7, term: 1, checksum: 0 };
  const open = vi.fn(() => Promise.resolve({ position, dataVersion: 2, next, close }));
  const edge = { ...testEdge({ config: { trustsTenantHeader: true } }).edge, backups: { open } };
  return { app: createApp(edge, createRegistry(edge)), open, close };
}

test('a tenant named by a proxy gets no backup, and HEAD opens none', async () => {
  const { app, open } = appWith(() => Promise.resolve(undefined));
  const headers = { 'x-queen-tenant': '11111111-1111-1111-1111-111111111111' };
  expect((await app.request(PATH, { headers })).status).toBe(403);
  await app.request(PATH, { method: 'HEAD' });
  expect(open).not.toHaveBeenCalled();
});

test('a piece is read only when the client asks, and a cancelled backup is closed', async () => {
  const next = vi.fn(() => Promise.resolve(new Uint8Array(10)));
  const { app, close } = appWith(next);
  const reader = (await app.request(PATH)).body!.getReader();
  for (let i = 0; i < 3; i++) await reader.read();
  await reader.cancel();
  expect(next).toHaveBeenCalledTimes(2);
  expect(close).toHaveBeenCalledOnce();
});

test('a failed read fails the body and closes the backup', async () => {
  const { app, close } = appWith(() => Promise.reject(new Error('the log was replaced')));
  await expect((await app.request(PATH)).arrayBuffer()).rejects.toThrow('the log was replaced');
  expect(close).toHaveBeenCalledOnce();
});

test('a broker without a disk refuses', async () => {
  expect(await (await testEdge().app.request(PATH)).json()).toMatchObject({
    code: 'not_supported',
  });
});
