// A load of any length on a queue with given options. Its deliveries are checked as they arrive.

import type { LoadOptions } from './options.ts';
import { prepareQueue } from './queue-setup.ts';
import { RunningCheck } from './running-check.ts';
import { Traffic } from './traffic.ts';
import type { Verification } from './verify.ts';

interface CheckedTraffic {
  readonly traffic: Traffic;
  /** Stops the producers, and waits until the consumers have emptied the queue. */
  readonly finish: () => Promise<Verification>;
}

/** Creates the queue, and starts producers and consumers in this thread. */
export async function startCheckedTraffic(
  load: LoadOptions,
  queueOptions: object,
): Promise<CheckedTraffic> {
  const traffic = new Traffic(load, await prepareQueue(load, queueOptions));
  const check = (traffic.check = new RunningCheck(load.partitions));
  const [producing, consuming] = [traffic.produce(), traffic.consume()];
  const finish = async (): Promise<Verification> => {
    traffic.stopProducers();
    const pushed = await producing;
    traffic.drain();
    await consuming;
    return check.verify(pushed);
  };
  return { traffic, finish };
}
