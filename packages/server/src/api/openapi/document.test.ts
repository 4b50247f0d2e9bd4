// The document is consistent, its examples are valid, and a node serves it.

import { z } from 'zod';
import { describe, expect, test } from 'vitest';
import { testEdge } from '../../testing/test-edge.ts';
import { FEATURES, ROUTES } from '../index.ts';
import { buildDocument } from './document.ts';

const document = buildDocument();

describe('the document', () => {
  test('has one operation for each method of a path, each with its own id', () => {
    const ids = ROUTES.map(({ id }) => id);
    const places = ROUTES.map(({ method, path }) => `${method} ${path}`);
    expect(new Set(ids).size).toBe(ids.length);
    expect(new Set(places).size).toBe(places.length);
  });

  test('gives no two schemas the same name', () => {
    const names = FEATURES.flatMap(({ schemas }) => Object.keys(schemas));
    expect(names.filter((name, i) => names.indexOf(name) !== i)).toEqual([]);
  });

  test('has every object that a feature exports as a schema', () => {
    const { schemas: had } = document.components;
    const exported = FEATURES.flatMap(({ schemas }) => Object.entries(schemas));
    const unused = exported.filter(([name, it]) => it instanceof z.ZodObject && !(name in had));
    // These are only the bases of other schemas.
    expect(unused.map(([name]) => name)).toEqual(['PushItem', 'Node']);
  });

  test('refers only to what it has, and has nothing that it does not refer to', () => {
    const text = JSON.stringify(document);
    const referred = new Set(
      [...text.matchAll(/"\$ref":"#\/components\/(schemas|headers)\/([^"]+)"/g)].map(
        ([, kind, name]) => `${kind}/${name}`,
      ),
    );
    const { schemas, headers } = document.components;
    const had = [
      ...Object.keys(schemas).map((name) => `schemas/${name}`),
      ...Object.keys(headers).map((name) => `headers/${name}`),
    ];
    expect([...referred].toSorted()).toEqual(had.toSorted());
  });

  test('says something about every parameter of a path', () => {
    const parameters = Object.values(document.paths).flatMap((methods) =>
      Object.values(methods).flatMap((operation) => operation.parameters ?? []),
    );
    expect(parameters.filter(({ description }) => description === '')).toEqual([]);
  });
});

test('only tenant routes list the tenant header, and they list the errors that a tenant can get', () => {
  const operations = Object.values(document.paths).flatMap(Object.values);
  const listing = operations.filter(({ parameters = [] }) =>
    parameters.some(({ name }) => name === 'x-queen-tenant'),
  );
  const scoped = ROUTES.filter(({ scope }) => scope === 'tenant');
  expect(new Set(listing.map(({ operationId }) => operationId))).toEqual(
    new Set(scoped.map(({ id }) => id)),
  );
  for (const { responses } of listing) {
    expect(responses[400].description).toContain('`bad_request`');
    expect(responses[403].description).toContain('`forbidden`');
  }
});

test('a full disk refuses what brings payloads, and nothing else', () => {
  const refused = ROUTES.filter(({ errors }) => errors.includes('storage_full'));
  expect(refused.map(({ id }) => id).toSorted()).toEqual([
    'ack',
    'ackBatch',
    'commitStreamCycle',
    'completeJob',
    'fireTimer',
    'kvCall',
    'kvPut',
    'locks',
    'push',
    'pushConditional',
    'pushDelayed',
    'putSchedule',
    'recordTrace',
    'redriveDeadLetters',
    'repairPartition',
    'replayDeadLetter',
    'replayEditedDeadLetter',
    'reportJobProgress',
    'retryJob',
    'retryMessage',
    'runSchedule',
    'sendJobEvent',
    'submitJobs',
    'transaction',
    'transactionConditional',
    'writeJobSteps',
    'writeTimers',
  ]);
});

describe.each(ROUTES)('$id', ({ responses, body }) => {
  test('has examples that fit their schemas', () => {
    for (const [name, value] of Object.entries(body?.examples ?? {})) {
      expect(body?.schema.safeParse(value).error, name).toBeUndefined();
    }
    for (const [status, { schema, example }] of Object.entries(responses)) {
      if (schema === undefined || example === undefined) continue;
      const parsed = schema.safeParse(example);
      expect(parsed.error && z.prettifyError(parsed.error), status).toBeUndefined();
      // What a schema does not name is dropped: an example must not have it.
      expect(parsed.data, status).toEqual(example);
    }
  });
});

describe('the routes', () => {
  test('GET /api/v1/openapi.json answers the document', async () => {
    const response = await testEdge().app.request('/api/v1/openapi.json');
    expect(response.headers.get('content-type')).toBe('application/json');
    expect(await response.json()).toEqual(JSON.parse(JSON.stringify(document)));
  });

  test('GET /docs shows every operation and loads nothing', async () => {
    const response = await testEdge().app.request('/docs');
    expect(response.headers.get('content-type')).toBe('text/html; charset=utf-8');
    expect(response.headers.get('content-security-policy')).toContain("default-src 'none'");
    const page = await response.text();
    for (const { id, path } of ROUTES) {
      expect(page).toContain(`<article id="${id}">`);
      expect(page).toContain(`</span> ${path.replaceAll(/:(\w+)/g, '{$1}')}</h3>`);
    }
    expect(page).not.toMatch(/<script|<link|<img|@import|url\(|https?:\/\//);
    expect(page).not.toContain('[object Object]');
    expect(page).not.toContain('undefined');
  });
});
