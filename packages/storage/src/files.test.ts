import { expect, it, onTestFinished, vi } from 'vitest';
import { syncDirectory } from './files.ts';

it('opens no directory for a sync on Windows', async () => {
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('linux');
  onTestFinished(() => platform.mockRestore());
  await expect(syncDirectory('no-such-directory')).rejects.toThrow('ENOENT');
  platform.mockReturnValue('win32');
  await expect(syncDirectory('no-such-directory')).resolves.toBeUndefined();
});
