// Who can reach a node: where it listens, and what it takes to listen beyond this machine.

import { isLoopbackHost } from '@queen-ts/cluster';
import { isIP } from 'node:net';
import { badValue, ConfigError } from './config-error.ts';
import { readBoolean, readText } from './environment.ts';
import type { Environment } from './environment.ts';

const HOST_NAME = /^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$/;

const WAYS_TO_OPEN =
  'JWT_ENABLED=true with a JWT_SECRET, or QUEEN_ALLOW_ANONYMOUS=true to give full access to everybody who reaches the port';

/** The settings that decide whether a node is open. */
interface Listeners {
  readonly bindAddress: string;
  readonly kafka?: { readonly listen: { readonly host: string } } | undefined;
  readonly jwt?: object | undefined;
  readonly cluster: object | undefined;
}

/** Reads `QUEEN_BIND_ADDR`. Throws ConfigError. */
export function readBindAddress(environment: Environment): string {
  const text = readText(environment, 'QUEEN_BIND_ADDR') ?? '127.0.0.1';
  if (isIP(text) === 0 && !HOST_NAME.test(text)) {
    throw badValue('QUEEN_BIND_ADDR', text, 'an address or host name without a port (see PORT)');
  }
  return text;
}

/** Throws ConfigError if the node would be open to the network, or a member closed to it, without being told so. */
export function checkExposure(environment: Environment, node: Listeners): void {
  const mayBeOpen =
    readBoolean(environment, 'QUEEN_ALLOW_ANONYMOUS', false) || node.jwt !== undefined;
  // On the default address a member looks healthy to the others, so a rolling restart would go on until no client gets in.
  if (node.cluster !== undefined && readText(environment, 'QUEEN_BIND_ADDR') === undefined) {
    const also = mayBeOpen ? '' : `. The latter also needs ${WAYS_TO_OPEN}`;
    throw new ConfigError(
      `a member of a cluster needs QUEEN_BIND_ADDR: set it to 127.0.0.1 for clients on this machine, or to 0.0.0.0 for clients on the network${also}`,
    );
  }
  if (mayBeOpen) return;
  const hosts = { QUEEN_BIND_ADDR: node.bindAddress, QUEEN_KAFKA_ADDR: node.kafka?.listen.host };
  for (const [name, host] of Object.entries(hosts)) {
    if (host === undefined || isLoopbackHost(host)) continue;
    throw new ConfigError(
      `${name} lets other machines connect to ${host}, but authentication is off: set ${WAYS_TO_OPEN}`,
    );
  }
}
