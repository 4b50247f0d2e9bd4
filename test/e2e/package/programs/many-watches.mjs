// Opens more watches than Bun's `fetch` has slots, and then pushes to them with `fetch`.

// @boundaries-ignore it runs in a project that has installed the package
import { watch } from 'queen-ts';

const url = process.argv[2];
const names = Array.from({ length: 300 }, (_, i) => `p${i}`);
const events = names.map((partition) => watch(url, { queue: 'many', partition }).next());
// It is queued behind the watches' requests.
await new Promise((resolve) => setImmediate(resolve));
const items = names.map((partition) => ({ queue: 'many', partition, payload: 1 }));
await fetch(`${url}/api/v1/push`, { method: 'POST', body: JSON.stringify({ items }) });
const delivered = (await Promise.all(events)).filter(({ value }) => value.payload === 1);
process.stdout.write(`${delivered.length}\n`);
process.exit();
