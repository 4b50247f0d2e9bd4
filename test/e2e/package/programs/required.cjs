// A user's CommonJS program.

const assert = require('node:assert/strict');
// @boundaries-ignore installed by the test
const { Queen } = require('queen-ts');
// @boundaries-ignore installed by the test
const { startBroker } = require('queen-ts/embed');
// @boundaries-ignore installed by the test
const { Outbox } = require('queen-ts/outbox');
// @boundaries-ignore installed by the test
const { createTestBroker } = require('queen-ts/testing');

// Large enough to be compressed, where Node has Zstandard.
const data = { text: 'x'.repeat(2000) };

async function main() {
  // @boundaries-ignore installed by the test
  const imported = await import('queen-ts');
  // Yarn's Plug'n'Play does not know the `module-sync` condition, and loads the CommonJS copy.
  if (process.versions.pnp === undefined) assert.equal(imported.Queen, Queen);
  for (const broker of [await startBroker({ dir: 'required' }), await createTestBroker()]) {
    assert.ok(broker.client instanceof Queen);
    await broker.client.queue('jobs').push([{ data }]);
    // The test broker then has the message in a segment.
    await broker.clock?.advance(1);
    const [message] = await broker.client.queue('jobs').pop();
    assert.deepEqual(message.data, data);
    const relay = new Outbox().relay({
      queen: broker.client,
      database: 'postgres://127.0.0.1:1/none',
    });
    await assert.rejects(relay, /npm install pg/);
    await broker.close();
  }
  process.stdout.write('done\n');
}

void main();
