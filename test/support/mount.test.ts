import { afterEach, expect, it, vi } from 'vitest';
import { findObstacle } from './mount.ts';

const refuse = () => Promise.reject(new Error('permission denied'));

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

it('returns and prints the reason why a mount fails', async () => {
  vi.stubEnv('QUEEN_TEST_REQUIRE_MOUNTS', '0');
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  expect(await findObstacle('no tmpfs', refuse)).toBe('no tmpfs: permission denied');
  expect(write).toHaveBeenCalledWith('SKIP no tmpfs: permission denied\n');
});

it('throws the reason where mounts are required', async () => {
  vi.stubEnv('QUEEN_TEST_REQUIRE_MOUNTS', '1');
  await expect(findObstacle('no tmpfs', refuse)).rejects.toThrow('no tmpfs: permission denied');
});
