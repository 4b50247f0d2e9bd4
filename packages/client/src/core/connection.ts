// What every part of one client shares.

import { fetchTransport } from '../http/fetch-transport.ts';
import { HttpClient } from '../http/http-client.ts';
import { JoiningTransport } from '../http/joining-transport.ts';
import { contextSource } from '../platform/call-context.ts';
import type { ContextSource } from '../platform/call-context.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';
import { OptionalForm } from '../http/optional-form.ts';
import type { Platform } from '../platform/platform.ts';
import { createLog } from './log.ts';
import type { Log } from './log.ts';
import type { Settings } from './options.ts';
import { Telemetry } from './telemetry.ts';

/** A client's settings and its way to the broker. */
export interface Connection {
  readonly settings: Settings;
  readonly platform: Platform;
  readonly http: HttpClient;
  readonly callContext: ContextSource;
  /** The cheaper forms that the client uses for as long as they work. */
  readonly forms: Readonly<Record<'leaseAcks' | 'binaryPush' | 'framedPop', OptionalForm>>;
  readonly log: Log;
  /** Undefined without the option `openTelemetry`. */
  readonly telemetry: Telemetry | undefined;
}

/** Opens no socket yet: the first request does. */
export function createConnection(settings: Settings, platform: Platform): Connection {
  const log = createLog(settings.logger, settings.structuredLogs);
  const telemetry =
    settings.openTelemetry === null
      ? undefined
      : new Telemetry(settings.openTelemetry, settings.untracedQueues);
  const plain =
    settings.fetch === undefined
      ? platform.createTransport(settings)
      : fetchTransport(settings.fetch, settings);
  const callContext = contextSource(settings.fetch);
  const transport = ISOLATES_REQUESTS
    ? plain
    : new JoiningTransport(
        plain,
        platform,
        new OptionalForm(settings.timers),
        settings.fetch && callContext,
      );
  return {
    settings,
    // A `fetch` that needs no I/O would never let the event loop turn.
    platform:
      settings.fetch === undefined ? platform : { ...platform, afterContinuations: undefined },
    callContext,
    log,
    telemetry,
    forms: {
      leaseAcks: new OptionalForm(settings.timers),
      binaryPush: new OptionalForm(settings.timers),
      framedPop: new OptionalForm(settings.timers),
    },
    http: new HttpClient(settings, transport, log),
  };
}
