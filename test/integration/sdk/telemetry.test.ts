// Message headers through the SDK, and its spans with the real OpenTelemetry packages.

import * as openTelemetry from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-node';
import { createTestFollower } from '@queen-ts/server/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';

const { context, propagation, SpanKind, SpanStatusCode, trace } = openTelemetry;
const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });

beforeAll(() => provider.register());
afterAll(() => [trace, context, propagation].forEach((api) => api.disable()));

async function traced() {
  const broker = await createTestFollower();
  onTestFinished(() => broker.close());
  exporter.reset();
  return { ...broker, queen: broker.connect({ openTelemetry }) };
}

const spansOf = (name) => exporter.getFinishedSpans().filter((span) => span.name === name);
const idOf = (span) => span.spanContext().spanId;

function inSpan(name, run) {
  return trace.getTracer('test').startActiveSpan(name, (span) => run().finally(() => span.end()));
}

test('one trace leads from a request through a push and a handler to the next queue', async () => {
  const { queen, client } = await traced();
  await inSpan('request', () => queen.queue('orders').push({ data: 1, headers: { a: 'b' } }));
  await queen
    .queue('orders')
    .each()
    .limit(1)
    .consume(async (message) => {
      expect(message.headers).toMatchObject({ a: 'b' });
      await queen.queue('invoices').push({ data: 2 });
    });

  const [[request], [send], [process], [next]] = [
    'request',
    'send orders',
    'process orders',
    'send invoices',
  ].map(spansOf);
  expect([send, process, next].map((span) => span.parentSpanContext?.spanId)).toEqual(
    [request, send, process].map(idOf),
  );
  expect([send.kind, process.kind]).toEqual([SpanKind.PRODUCER, SpanKind.CONSUMER]);
  expect(process.status.code).toBe(SpanStatusCode.UNSET);
  expect(process.attributes).toMatchObject({ 'messaging.destination.name': 'orders' });
  expect(process.attributes).not.toHaveProperty(['messaging.consumer.group.name']);
  const [invoice] = await client.queue('invoices').pop();
  const traceparent = `00-${request.spanContext().traceId}-${idOf(next)}-01`;
  expect(invoice.headers).toEqual({ traceparent });
});

test('a batch of several senders starts a trace that links to each, and records its failure', async () => {
  const { queen, client } = await traced();
  await queen.queue('q').push([{ data: 1 }, { data: 2 }]);
  await queen.queue('q').push({ data: 3 });
  await client.queue('q').push({ data: 4, headers: { traceparent: 'malformed' } });
  await inSpan('startup', () =>
    queen
      .queue('q')
      .limit(4)
      .consume(() => Promise.reject(new RangeError('no'))),
  );

  const [process] = spansOf('process q');
  expect(process.parentSpanContext).toBeUndefined();
  expect(process.links.map((link) => link.context.spanId)).toEqual(spansOf('send q').map(idOf));
  expect(process.status).toEqual({ code: SpanStatusCode.ERROR, message: 'no' });
  expect(process.attributes).toMatchObject({
    'error.type': 'RangeError',
    'messaging.batch.message_count': 4,
  });
});

test('transactions and timers carry the context of the active span', async () => {
  const { queen } = await traced();
  await inSpan('request', async () => {
    await queen.timer('q').key('a').delayMs(0).payload(1).schedule();
    await queen
      .transaction()
      .queue('q')
      .push({ data: 2 })
      .timer('q')
      .key('b')
      .delayMs(0)
      .payload(3)
      .schedule()
      .commit();
  });
  const headers = { traceparent: expect.stringContaining(idOf(spansOf('request')[0])) };
  expect(await queen.queue('q').pop()).toMatchObject([{ headers }, { headers }, { headers }]);
});

test('a push that fails ends its span with the code', async () => {
  const { queen } = await traced();
  await expect(queen.queue('q').push({ data: new Set([1]) })).rejects.toThrow('JSON');
  await expect(queen.queue('q'.repeat(500)).push({ data: 1 })).rejects.toThrow('too long');
  const codes = exporter.getFinishedSpans().map(({ attributes }) => attributes['error.type']);
  expect(codes).toEqual(['invalid_payload', 'name_too_long']);
});

test("an item's own traceparent stays, and oversized baggage is left out", async () => {
  const { queen } = await traced();
  const baggage = propagation.createBaggage({ large: { value: 'x'.repeat(3000) } });
  const items = [{ data: 1, headers: { traceparent: 'mine' } }, { data: 2 }];
  await context.with(propagation.setBaggage(context.active(), baggage), () =>
    queen.queue('q').push(items),
  );
  expect((await queen.queue('q').pop()).map(({ headers }) => headers)).toEqual([
    { traceparent: 'mine' },
    { traceparent: expect.stringMatching(/^00-/) },
  ]);
});

test('without the option there are no spans and no headers, and a wrong value is refused', async () => {
  const { client, connect } = await traced();
  await client.queue('q').push({ data: 1 });
  expect(await client.queue('q').pop()).toEqual([
    expect.not.objectContaining({ headers: expect.anything() }),
  ]);
  expect(exporter.getFinishedSpans()).toEqual([]);
  expect(() => connect({ openTelemetry: trace.getTracer('t') as never })).toThrow(
    'must be the module',
  );
});

test('the span of a respond() handler records what it throws', async () => {
  const { queen } = await traced();
  const worker = queen.queue('q').respond(() => Promise.reject(new RangeError('no')));
  await expect(queen.queue('q').request(1)).rejects.toThrow('no');
  await worker.close();
  expect(spansOf('process q')).toMatchObject([
    { status: { code: SpanStatusCode.ERROR }, attributes: { 'error.type': 'RangeError' } },
  ]);
});

test('a job continues the span of its submit(), and its cancellation is no error', async () => {
  const { queen, clock } = await traced();
  const job = await queen.queue('q').submit(1);
  void queen
    .queue('q')
    .each()
    .consume(
      (_, { signal }) =>
        new Promise((_resolve, reject) => signal.addEventListener('abort', reject)),
    );
  await clock.advance(100);
  await job.cancel();
  await clock.advance(2000);
  const [[send], [process]] = ['send q', 'process q'].map(spansOf);
  expect(process.parentSpanContext?.spanId).toBe(idOf(send));
  expect(process.status.code).toBe(SpanStatusCode.UNSET);
});

test('untracedQueues get no spans', async () => {
  const queen = (await traced()).connect({ openTelemetry, untracedQueues: ['a', 'live.*'] });
  for (const name of ['a', 'ab', 'live.1']) {
    await queen.queue(name).send(1);
    await queen
      .queue(name)
      .limit(1)
      .consume(() => {});
  }
  expect(exporter.getFinishedSpans().map(({ name }) => name)).toEqual(['send ab', 'process ab']);
});
