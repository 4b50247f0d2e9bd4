// The entry point of the peer thread, which owns the connections to the other members: sockets, TLS, frames
// and their checksums (ADR 0056).

import { TcpTransport, TransportHost } from '@queen-ts/cluster';
import { randomBytes } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import { SYSTEM_CLOCK, SYSTEM_SCHEDULER, SystemRng } from '../system/system.ts';
import { addBallast } from './ballast.ts';
import { Channel } from './channel.ts';
import type { FromPeerThread, PeerThreadSettings, ToPeerThread } from './peer-messages.ts';
import { openRings } from './rings.ts';

/** The core thread's copy of the transport's counters is at most this old. */
const TICK_MS = 250;

addBallast();

const { transport: settings, tls, ticksHandled, rings: memory } = workerData as PeerThreadSettings;
const rings = openRings(memory);
const core = new Channel<FromPeerThread, ToPeerThread>(parentPort!, {
  receive,
  rings,
  defer: setImmediate,
});
const transport = new TcpTransport({
  ...settings,
  tls,
  clock: SYSTEM_CLOCK,
  scheduler: SYSTEM_SCHEDULER,
  rng: new SystemRng(),
  randomBytes,
  onEvent: (event) => {
    core.send({ kind: 'event', event });
    queueMicrotask(() => host.sendStatus());
  },
});
const host = new TransportHost({
  transport,
  link: core,
  clock: SYSTEM_CLOCK,
  entryRing: rings.entries,
});
let ticksSent = 0;

setInterval(tick, TICK_MS);

function receive(message: ToPeerThread): void {
  if (message.kind !== 'credentials') host.handle(message);
  else Object.assign(tls!.credentials, { current: message.credentials });
}

/**
 * Blocks this thread until the core thread has handled the previous tick. While the core thread is stuck,
 * its messages therefore do not pile up, and the other members see a silent node.
 */
function tick(): void {
  Atomics.wait(ticksHandled, 0, (ticksSent - 1) | 0);
  ticksSent = (ticksSent + 1) | 0;
  host.sendStatus();
  core.send({ kind: 'tick' });
  core.flush();
}
