// Faults that no client may notice for long, with a client that watches.

import { eventually } from '../../../support/eventually.ts';
import { HttpClient } from '../../../support/http-client.ts';
import type { MemberCluster } from '../harness/member-cluster.ts';
import { SteadyPushes } from '../harness/steady-pushes.ts';
import type { Happening } from './happening.ts';

const PAUSE_MS = 20;
const STORED_MIN = 5;
const STORED_DEADLINE_MS = 60_000;

let watchCount = 0;

/** Injects while a client pushes one message after the other; adds what that client saw. */
export async function watched(
  cluster: MemberCluster,
  inject: () => Promise<Happening>,
): Promise<Happening> {
  const clients = cluster.urls.map((url) => new HttpClient(url));
  watchCount += 1;
  const pushes = new SteadyPushes(clients, `chaos-steady-${watchCount}`, PAUSE_MS);
  const untilMore = async (): Promise<void> => {
    const count = pushes.stored.length + STORED_MIN;
    const isMore = (): boolean => pushes.stored.length >= count;
    await eventually(`${count} stored messages`, isMore, STORED_DEADLINE_MS);
  };
  try {
    await untilMore();
    const happening = await inject();
    await untilMore();
    await pushes.stop();
    return { ...happening, availability: pushes.availability };
  } finally {
    await pushes.stop();
    for (const client of clients) client.close();
  }
}
