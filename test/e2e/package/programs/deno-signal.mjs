// An application that listens for SIGTERM with Deno's own function, and pushes while it shuts down.

// @boundaries-ignore it runs in a project that has installed the package
import { Queen } from 'queen-ts';

const { Deno } = globalThis;
const [url, when] = Deno.args;

async function shutDown() {
  Deno.removeSignalListener('SIGTERM', shutDown);
  await new Promise((resolve) => setTimeout(resolve, 500));
  await queen.queue('deno-signal').send('last');
  Deno.exit(7);
}

if (when === 'before') Deno.addSignalListener('SIGTERM', shutDown);
const queen = new Queen({ url, closeTimeoutMillis: 600_000 });
void queen.queue('deno-idle').consume(() => {});
if (when === 'after') Deno.addSignalListener('SIGTERM', shutDown);
setInterval(() => {}, 1000);
await Deno.stdout.write(new TextEncoder().encode(String(Deno.pid)));
