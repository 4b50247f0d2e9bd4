// The module of thread-module.test.ts.

/* oxlint-disable no-console -- The test is about this output. */

import { Queen, task } from '@queen-ts/client';

export const talk = task('talk', {
  timeout: '10m',
  retries: 0,
  run(count: number, { progress }) {
    for (let i = 0; i < count; i += 1) {
      console.log(`line ${i}`);
      console.error(`line ${i}`);
    }
    process.stdout.write(Buffer.from('bytes\n'));
    void progress('blocked');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  },
});

if (import.meta.url.endsWith('?works')) {
  const fetch = () => new Response('{}');
  const queen = new Queen({ url: 'http://127.0.0.1', fetch, handleSignals: false });
  // The inner thread has a module that starts no further one.
  void queen.work(import.meta.url.replace('?works', ''), { threads: 1 });
}
