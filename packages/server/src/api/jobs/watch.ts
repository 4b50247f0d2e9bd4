// `GET /jobs/:id/watch`: the status of a job as server-sent events. Each event is a whole status, so changes between
// two reads collapse into one, and a client that reconnects needs no history.

import { readWatchedJob } from '@queen-ts/engine';
import type { WatchedJob } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type { Writable } from 'node:stream';
import type { Edge } from '../../edge.ts';
import { requestHeader } from '../../http/exchange.ts';
import { ClientPresence } from '../../http/sockets/delivery.ts';
import { HEARTBEAT, HEARTBEAT_SECONDS, STREAM_HEADERS } from '../../http/watch/event-source.ts';
import type { Call } from '../contract/index.ts';
import { readState } from '../control.ts';
import { expiryUsOf, streamResponse } from '../watch/stream.ts';
import { jobJson } from './render.ts';

/** The least time between two reads of an open job. */
const READ_GAP_US = 250_000;

/** Sends the status of a job until its end. */
export async function watchJob({
  edge,
  exchange,
  params: { jobId: id },
  query: { wait: waits },
}: Call<{ jobId: string }, { wait: boolean }>): Promise<Response> {
  const first = await readState(edge, (view) => readWatchedJob(view, id), 'leader');
  // An EventSource reconnects after every 200, and only another status stops it.
  if (first.hasEnded && requestHeader(exchange, 'last-event-id') === endIdOf(first))
    return new Response(null, { status: 204 });
  const event = `retry: 1000\n${eventOf(edge, first)}`;
  if (first.hasEnded || !waits || exchange.req.method === 'HEAD')
    return new Response(event, { headers: STREAM_HEADERS });
  const stream = new JobStream(edge, first, await expiryUsOf(edge, exchange));
  // A caller with too many waits is refused here, while the response can still say so.
  await stream.read();
  return streamResponse(exchange, true, (sink) => void stream.send(sink));
}

class JobStream {
  readonly #edge: Edge;
  readonly #untilUs: number;
  readonly #client = new ClientPresence();
  #status: WatchedJob;
  #readUs = 0;
  #change: Promise<boolean> | undefined;

  constructor(edge: Edge, status: WatchedJob, untilUs: number) {
    this.#edge = edge;
    this.#status = status;
    this.#untilUs = untilUs;
  }

  /** The wait for the next change begins before the read, so that none is missed. */
  async read(): Promise<void> {
    const { clock } = this.#edge;
    const { id } = this.#status.job;
    this.#readUs = clock.monotonicUs();
    const waitUs = Math.min(HEARTBEAT_SECONDS * 1e6, this.#untilUs - clock.wallUs());
    this.#change = this.#wait(waitUs, true);
    const status = readState(this.#edge, (view) => readWatchedJob(view, id));
    try {
      this.#status = await Promise.race([status, this.#change.then(() => status)]);
    } catch (error) {
      this.#client.leave();
      throw error;
    }
  }

  /** Never rejects. After an error the client connects again, and gets it then. */
  async send(sink: Writable): Promise<void> {
    const { clock, onInternalError, stopping } = this.#edge;
    sink.on('close', () => this.#client.leave());
    try {
      let [sent, sentUs] = ['', 0];
      while (!sink.destroyed && clock.wallUs() < this.#untilUs) {
        if (sink.writableNeedDrain) return void sink.destroy();
        const event = eventOf(this.#edge, this.#status);
        if (event !== sent || this.#readUs - sentUs > (HEARTBEAT_SECONDS - 1) * 1e6) {
          sink.write(event === sent ? HEARTBEAT : sent === '' ? `retry: 1000\n${event}` : event);
          [sent, sentUs] = [event, this.#readUs];
        }
        if (this.#status.hasEnded || stopping?.aborted === true) return;
        await this.#change;
        await this.#wait(this.#readUs + READ_GAP_US - clock.monotonicUs(), false);
        if (!sink.destroyed) await this.read();
      }
    } catch (error) {
      if (!(error instanceof BrokerError))
        onInternalError({ site: 'request', work: 'watch of a job', error });
    } finally {
      this.#client.leave();
      if (!sink.destroyed) sink.end();
    }
  }

  /** The end of the job ends any wait. A record of release 0.4.0 has no serial until it is adopted, and is polled. */
  #wait(waitUs: number, anyChange: boolean): Promise<boolean> {
    const { broker, caller } = this.#edge;
    const { serial } = this.#status.job;
    return broker.waitForAppends([{ jobs: serial === 0 ? [] : [serial], anyChange }], {
      waitUs: serial === 0 ? Math.min(waitUs, READ_GAP_US) : waitUs,
      signal: this.#client,
      caller,
    });
  }
}

/** A job that is retried ends again, with another id. */
function endIdOf({ job }: WatchedJob): string {
  return `${job.state}-${job.updatedUs}`;
}

/** A line break in JSON is white space, and would end the event's data. */
function eventOf(edge: Edge, status: WatchedJob): string {
  const json = jobJson(edge, status)
    .map((it) => (typeof it === 'string' ? it : Buffer.from(it).toString()))
    .join('')
    .replaceAll(/[\r\n]/g, ' ');
  const data = status.resultOmitted ? `${json.slice(0, -1)},"resultOmitted":true}` : json;
  // A client that is cut off before `end` must not have the final id, or it would get 204 and never that event.
  const end = status.hasEnded ? `event: end\ndata: {}\nid: ${endIdOf(status)}\n\n` : '';
  return `id: open\ndata: ${data}\n\n${end}`;
}
