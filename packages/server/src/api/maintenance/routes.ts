// Routes that pause and resume pushes or pops in the whole cluster.

import { READ_ERRORS, WRITE_ERRORS } from '../operation.ts';
import type { ResponseShape } from '../operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { changeHandler, showAll, showHandler, showPop } from './maintenance.ts';
import { MaintenanceAnswer, MaintenanceBody, PopMaintenanceAnswer, SCHEMAS } from './schemas.ts';

const PUSH_PATH = '/api/v1/system/maintenance';
const POP_PATH = '/api/v1/system/maintenance/pop';

const FLAGS: ResponseShape = {
  description: 'Both flags.',
  schema: MaintenanceAnswer,
  example: {
    maintenanceMode: false,
    popMaintenanceMode: false,
    bufferedMessages: 0,
    bufferHealthy: true,
  },
};

const POP_FLAG: ResponseShape = {
  description: 'The flag.',
  schema: PopMaintenanceAnswer,
  example: { popMaintenanceMode: false, message: 'pops deliver' },
};

const SHOW = { method: 'GET', section: 'Maintenance', errors: READ_ERRORS } as const;

const CHANGE = {
  method: 'POST',
  takesIdempotencyKey: true,
  section: 'Maintenance',
  body: {
    schema: MaintenanceBody,
    isRequired: true,
    examples: { pause: { enabled: true }, resume: { enabled: false } },
  },
  errors: WRITE_ERRORS,
} as const satisfies Partial<RouteRecord>;

const ROUTES: readonly RouteRecord[] = [
  {
    ...SHOW,
    path: PUSH_PATH,
    role: 'admin',
    scope: 'cluster',
    id: 'showMaintenance',
    summary: 'Shows which requests the cluster pauses.',
    responses: { 200: FLAGS },
    handler: (edge) => showHandler(edge, showAll),
  },
  {
    ...CHANGE,
    path: PUSH_PATH,
    role: 'admin',
    scope: 'cluster',
    id: 'changeMaintenance',
    summary: 'Pauses or resumes pushes of the whole cluster.',
    description: 'While they are paused, a push is answered 503 `maintenance`.',
    responses: { 200: FLAGS },
    handler: (edge) => changeHandler(edge, 'push', showAll),
  },
  {
    ...SHOW,
    path: POP_PATH,
    role: 'admin',
    scope: 'cluster',
    id: 'showPopMaintenance',
    summary: 'Shows whether the cluster pauses pops.',
    responses: { 200: POP_FLAG },
    handler: (edge) => showHandler(edge, showPop),
  },
  {
    ...CHANGE,
    path: POP_PATH,
    role: 'admin',
    scope: 'cluster',
    id: 'changePopMaintenance',
    summary: 'Pauses or resumes pops of the whole cluster.',
    description: 'While they are paused, a pop is a 204 with `Queen-Pop-Reason: paused`.',
    responses: { 200: POP_FLAG },
    handler: (edge) => changeHandler(edge, 'pop', showPop),
  },
];

/** The feature, as `api/index.ts` registers it. */
export const MAINTENANCE_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
