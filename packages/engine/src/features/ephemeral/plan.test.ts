import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing.ts';

function declare(driver: EngineDriver, queue: string, options: string | undefined): boolean {
  const command = { kind: 'declareEphemeral', queue, options } as const;
  return driver.admin(command, 'declareEphemeral').wasDeclared;
}

describe('a declaration of an ephemeral queue', () => {
  test('stays until it is taken back, and is replaced by another', () => {
    const driver = new EngineDriver();
    const { ephemeral } = driver.engine;
    expect(declare(driver, 'q', '{}')).toBe(false);
    expect(declare(driver, 'q', '{"ttlSeconds":5}')).toBe(true);
    expect([...ephemeral.queues]).toEqual([['q', '{"ttlSeconds":5}']]);
    expect(declare(driver, 'q', undefined)).toBe(true);
    expect(declare(driver, 'q', undefined)).toBe(false);
    expect(ephemeral).toMatchObject({ queues: new Map(), changes: 3 });
  });

  test('has an effect only where it changes something', () => {
    const driver = new EngineDriver();
    declare(driver, 'q', '{}');
    const before = driver.entries.length;
    declare(driver, 'q', '{}');
    declare(driver, 'r', undefined);
    expect(driver.entries.length).toBe(before);
  });

  test('is refused beyond their number, and changes of those that are there are not @slow', () => {
    const driver = new EngineDriver();
    driver.checksRows = false;
    for (let i = 0; i < 10_000; i += 1) declare(driver, `q${i}`, '{}');
    const another = { kind: 'declareEphemeral', queue: 'q', options: '{}' } as const;
    expect(driver.admin(another, 'refused').code).toBe('ephemeral_quota_exceeded');
    expect(declare(driver, 'q7', '{"ttlSeconds":5}')).toBe(true);
  });
});
