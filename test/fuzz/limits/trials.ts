// Walks the route list and turns each route's limits into trials: every limit alone, one past it, and
// all of them together.

import { largestSizes, limitCase, names, usualSizes } from './limit-case.ts';
import type { LimitCase, Sizes } from './limit-case.ts';
import { KEY_CASES } from './key-cases.ts';
import { MESSAGE_CASES } from './message-cases.ts';
import { POOL_CASES } from './pool-cases.ts';
import { ROUTES } from './routes.ts';
import type { ListedRoute } from './routes.ts';
import type { Scene } from './scene.ts';
import { STATE_CASES } from './state-cases.ts';

/** One request to make. */
export interface Trial {
  readonly name: string;
  readonly route: ListedRoute;
  readonly case: LimitCase;
  /** `at` must be accepted and `past` refused with `status`. `together` may also be too large as a whole. */
  readonly kind: 'at' | 'past' | 'together' | 'long names' | 'overlong names';
  readonly status?: number;
  readonly needsShortSub?: boolean;
  readonly sizes: (how: Parameters<typeof largestSizes>[1]) => Sizes;
}

/** Routes whose bodies have flags and node ids only, and change how the whole cluster runs. */
const WITHOUT_SIZES: ReadonlySet<string> = new Set([
  'setStateSwitches',
  'changeEphemeralSwitch',
  'changeMaintenance',
  'changePopMaintenance',
  'addLearner',
  'promote',
  'setVoters',
  'removeMember',
  'transferLeadership',
  'raiseFence',
  'fenceLinkSource',
  'readLinkPart',
]);

/** Within the 16 KiB of a request's head, and beyond the limit of every name. */
const OVERLONG = 'x'.repeat(1100);

const jobIdOf = (scene: Scene): string => scene.text(10).padEnd(64, 'j');

/** The longest valid value of each text parameter. Undefined leaves it out, as it has no size of its own. */
const PARAMETERS: Readonly<Record<string, (scene: Scene) => string | undefined>> = {
  ...each(['queue', 'search'], ({ queue }) => queue),
  ...each(['partition', 'partitionPrefix', 'name', 'group', 'consumerGroup'], ({ group }) => group),
  ...each(['namespace', 'task'], (scene) => scene.text(411)),
  ...each(['key', 'timerKey', 'prefix'], (scene) => scene.text(512)),
  ...each(['workerId', 'attemptId', 'hostname'], (scene) => scene.text(128)),
  ...each(['txn', 'error', 'signature'], (scene) => scene.text(1024)),
  ...each(['from', 'to', 'after', 'cursor', 'subscriptionFrom', 'stats'], () => undefined),
  ...each(
    ['offset', 'subscriptionMode', 'status', 'state', 'sort', 'order', 'mode', 'deleteMetadata'],
    () => undefined,
  ),
  jobId: jobIdOf,
  // A list of jobs takes either this or a partition.
  parent: () => undefined,
  // A search takes either this or a transaction id.
  text: () => undefined,
  // A filter conflicts with the scene's plain group and with labels. `where.test.ts` has its limits.
  where: () => undefined,
  pool: (scene) => scene.text(128),
  ns: () => 'n'.repeat(64),
  hold: () => 'h'.repeat(64),
  traceName: (scene) => scene.text(511),
  query: (scene) => scene.text(255),
  keyId: (scene) => scene.text(36),
  sub: () => 's'.repeat(255),
  access_token: () => `qt_${'t'.repeat(1024)}`,
  tenant: (scene) => scene.text(128),
  partitionId: (scene) => scene.message(0).partitionId,
  transactionId: (scene) => scene.message(0).transactionId,
};

/** Data of every feature under the longest names, for the routes that have no body. */
const NAMED = limitCase({
  limits: { names: names() },
  prepare: async (scene) => {
    const { queue, group } = scene;
    const [label, key] = [scene.text(411), scene.text(512)];
    await scene.ask('POST', 'configure', { queue, options: { namespace: label, task: label } });
    await scene.deadLetter(1, { idBytes: 2048 });
    const { partitionId, transactionId } = scene.message(0);
    await scene.ask('POST', 'transaction', {
      operations: [{ type: 'push', queue, partition: group, payload: 1 }],
      kv: [{ op: 'put', ns: 'n'.repeat(64), key, value: scene.json(65_536), forever: true }],
      jobs: [{ id: jobIdOf(scene), queue, partition: group, key, payload: 1, delayMs: 1e9 }],
      timers: [{ op: 'schedule', queue, timerKey: key, delayMs: 1e9, payload: 'MQ==' }],
    });
    const trace = { partitionId, transactionId: transactionId.slice(0, 100) };
    await scene.ask('POST', 'traces', { ...trace, traceNames: [scene.text(511)] });
    const stream = { name: scene.text(255), source_queue: queue, config_hash: 'h' };
    await scene.ask('POST', '/streams/v1/queries', stream);
    const pool = { key: '{key}', groups: [{ queue, group }] };
    await scene.ask('PUT', `pools/${encodeURIComponent(scene.text(128))}`, pool);
    await scene.ask('POST', 'ephemeral/push', {
      queue,
      partition: group,
      messages: [{ payload: 1 }],
    });
  },
  body: () => undefined,
});

/** Every trial, in the order of the routes. */
export const TRIALS: readonly Trial[] = ROUTES.flatMap((route) => {
  if (WITHOUT_SIZES.has(route.id)) return [];
  if (route.body !== undefined) return casesOf(route.id).flatMap((it) => trialsOf(route, it));
  if (route.textParameters.length === 0) return [];
  return (['long names', 'overlong names'] as const).map((kind) => {
    return {
      name: `${route.id}: ${kind}`,
      route,
      case: NAMED,
      kind,
      // A schedule's name has a lower limit of its own.
      sizes: () => ({ names: route.path.includes('/schedules/') ? 256 : 411 }),
    };
  });
});

/** What a new route lacks, and what is left of one that is gone. Empty when the tables match the route list. */
export function missingCases(): string[] {
  const lacking = ROUTES.filter(({ id }) => !WITHOUT_SIZES.has(id)).flatMap((route) => {
    if (route.body !== undefined) {
      return casesOf(route.id).length > 0 ? [] : [`${route.id} has a body and no case`];
    }
    const unknown = route.textParameters.filter(({ name }) => !(name in PARAMETERS));
    return unknown.map(({ name }) => `${route.id} has no longest value for ${name}`);
  });
  const ids = [
    ...Object.keys({ ...MESSAGE_CASES, ...STATE_CASES, ...KEY_CASES, ...POOL_CASES }),
    ...WITHOUT_SIZES,
  ];
  const gone = ids.filter((id) => !ROUTES.some((route) => route.id === id));
  return [...lacking, ...gone.map((id) => `${id} is no route`)];
}

/** The path and query of a trial. */
export function targetOf({ route, case: it, kind }: Trial, scene: Scene, sizes: Sizes): string {
  const own = it.path?.(scene, sizes) ?? {};
  const valueOf = (name: string): string | undefined =>
    kind === 'overlong names' ? OVERLONG : (own[name] ?? PARAMETERS[name]?.(scene));
  const query = route.textParameters.flatMap(({ name, in: part }) => {
    // A pool's key is either in the path or in the query.
    const isWanted = part === 'query' && !route.path.includes(`{${name}}`);
    const value = isWanted && route.body === undefined ? valueOf(name) : undefined;
    return value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`];
  });
  if (/\/(pop|watch)\b/.test(route.path)) query.push('wait=false');
  const path = route.path.replaceAll(/\{(\w+)\}/g, (_, name: string) =>
    encodeURIComponent(valueOf(name)!),
  );
  return query.length === 0 ? path : `${path}?${query.join('&')}`;
}

function casesOf(id: string): LimitCase[] {
  return [
    ...(MESSAGE_CASES[id] ?? []),
    ...(STATE_CASES[id] ?? []),
    ...(KEY_CASES[id] ?? []),
    ...(POOL_CASES[id] ?? []),
  ];
}

function trialsOf(route: ListedRoute, it: LimitCase): Trial[] {
  const prefix = it.form === undefined ? route.id : `${route.id} (${it.form})`;
  const trial = (kind: Trial['kind'], what: string, sizes: Trial['sizes']): Trial => {
    return { name: `${prefix}: ${what}`, route, case: it, kind, sizes };
  };
  const alone = Object.entries(it.limits).flatMap(([name, limit]) => {
    const { max, past = max + 1, status, needsShortSub = false } = limit;
    const sized = (size: number) => (): Sizes => ({ ...usualSizes(it), [name]: size });
    const at = { ...trial('at', `${name} at ${max}`, sized(max)), needsShortSub };
    if (status === undefined) return [at];
    return [at, { ...trial('past', `${name} past ${max}`, sized(past)), status }];
  });
  return [...alone, trial('together', 'together', (how) => largestSizes(it, how))];
}

function each<T>(keys: readonly string[], value: T): Record<string, T> {
  return Object.fromEntries(keys.map((key) => [key, value]));
}
