// Pausing and resuming, over an engine and on the test broker.

import { describe, expect, test } from 'vitest';
import { createTestBroker } from '../../test-broker.ts';
import { engineEdge } from '../../testing/engine-edge.ts';

const PATH = '/api/v1/system/maintenance';

describe('maintenance', () => {
  test('of pushes is off, goes on and off again', async () => {
    const { send } = engineEdge();
    const off =
      '{"maintenanceMode":false,"popMaintenanceMode":false,"bufferedMessages":0,"bufferHealthy":true';
    expect((await send('GET', PATH)).text).toBe(`${off}}`);
    const on = await send('POST', PATH, { enabled: true });
    expect(on.text).toBe(`${off.replace('false', 'true')},"mirrored":true}`);
    const push = await send('POST', '/api/v1/push', { items: [{ queue: 'q', payload: 1 }] });
    expect(push.status).toBe(503);
    expect(push.body).toMatchObject({ code: 'maintenance' });
    expect((await send('POST', PATH, { enabled: false })).text).toBe(`${off},"mirrored":true}`);
    const again = await send('POST', '/api/v1/push', { items: [{ queue: 'q', payload: 1 }] });
    expect(again.status).toBe(201);
  });

  test('of pushes asks producers to retry, while pops and acks go on', async () => {
    const { app, driver, get, send } = engineEdge();
    driver.push({ queue: 'q', id: 'a' });
    await send('POST', PATH, { enabled: true });
    const body = JSON.stringify({ items: [{ queue: 'q', payload: 1 }] });
    const refused = await app.request('/api/v1/push', { method: 'POST', body });
    expect([refused.status, refused.headers.get('retry-after')]).toEqual([503, '1']);
    const { partitionId, leaseId } = await get<Record<string, string>>('/api/v1/pop/queue/q');
    const ack = await send('POST', '/api/v1/ack', { transactionId: 'a', partitionId, leaseId });
    expect(ack.body).toMatchObject([{ success: true }]);
  });

  test('of pops says why a pop is empty, and a waiting pop delivers when it ends', async () => {
    await using broker = await createTestBroker();
    const post = (path: string, body: object) =>
      broker.fetch(path, { method: 'POST', body: JSON.stringify(body) });
    await post('/api/v1/push', { items: [{ queue: 'q', payload: 1 }] });
    await post(`${PATH}/pop`, { enabled: true });
    const empty = await broker.fetch('/api/v1/pop/queue/q');
    expect([empty.status, empty.headers.get('queen-pop-reason')]).toEqual([204, 'paused']);
    const waiting = broker.fetch('/api/v1/pop/queue/q?wait=true&timeout=20000');
    await broker.clock.advance(1000);
    await post(`${PATH}/pop`, { enabled: false });
    await broker.clock.advance();
    await broker.close();
    const response = await waiting;
    expect(response.status).toBe(200);
    expect(await response.json()).toMatchObject({ messages: [{ data: 1 }] });
  });

  test('of pops leaves pushes alone', async () => {
    const { driver, send } = engineEdge();
    const on = await send('POST', `${PATH}/pop`, { enabled: true });
    expect(on.body).toMatchObject({ popMaintenanceMode: true, mirrored: true });
    driver.push({ queue: 'q' });
    expect(driver.pop({ queue: 'q' }).reason).toBe('paused');
    const shown = await send('GET', `${PATH}/pop`);
    expect(shown.body).toMatchObject({ popMaintenanceMode: true });
    expect((await send('GET', PATH)).body).toMatchObject({
      maintenanceMode: false,
      popMaintenanceMode: true,
    });
    await send('POST', `${PATH}/pop`, { enabled: false });
    expect(driver.pop({ queue: 'q' }).messages).toHaveLength(1);
  });

  test.each(['', '{}', '{"enabled":"maybe"}', '{"enabled":2}'])('refuses %s', async (body) => {
    const { driver, send } = engineEdge();
    const { status } = await send('POST', PATH, body);
    expect(status).toBe(400);
    expect(driver.push({ queue: 'q' })[0]?.status).toBe('queued');
  });
});
