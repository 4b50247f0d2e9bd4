// The workflow on Restate's SDK.

import { createEndpointHandler, service } from '@restatedev/restate-sdk';

/** Returns the HTTP/2 request listener of the service `flow`. */
export function listenerOf(steps) {
  const run = async (ctx, { n }) => {
    let value = n;
    for (const [name, work] of steps) value = await ctx.run(name, () => work(value));
    return value;
  };
  return createEndpointHandler({
    services: [service({ name: 'flow', handlers: { run } })],
    logger: () => {},
  });
}
