// Settings that decide which web pages may call a node (docs/operating/security.md).

import { badValue } from './config-error.ts';
import { readBoolean, readText } from './environment.ts';
import type { Environment } from './environment.ts';

/** Which origins and host names a node accepts. */
export interface BrowserSettings {
  /** Serialized origins, or `*` for all. Absent: only same-origin requests pass. */
  readonly corsOrigins?: readonly string[] | undefined;
  /** Lower-case names that a browser may use; `*.example.com` matches every subdomain. Absent: any. */
  readonly allowedHosts?: readonly string[] | undefined;
}

/** No web page can point these at a node of its choice. */
const LOCAL_HOSTS = ['localhost', '*.localhost'];

const ORIGIN = /^[a-z][a-z0-9+.-]*:\/\/[^/?#*@]+\/?$/i;
const HOST_PATTERN = /^(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*$/;

/** Reads `QUEEN_CORS_ORIGINS` and `QUEEN_ALLOWED_HOSTS`. Throws ConfigError. */
export function readBrowserSettings(environment: Environment): BrowserSettings {
  const hosts = readList(environment, 'QUEEN_ALLOWED_HOSTS');
  // With authentication, a page that reaches the node under its own name has no token for it.
  const isAnyAllowed = hosts?.includes('*') ?? readBoolean(environment, 'JWT_ENABLED', false);
  return {
    corsOrigins: readList(environment, 'QUEEN_CORS_ORIGINS')?.map(parseOrigin),
    allowedHosts: isAnyAllowed ? undefined : [...LOCAL_HOSTS, ...(hosts ?? []).map(parseHost)],
  };
}

function readList(environment: Environment, name: string): string[] | undefined {
  return readText(environment, name)
    ?.split(/[\s,]+/)
    .filter((entry) => entry !== '');
}

function parseOrigin(text: string): string {
  if (text === '*') return text;
  const url = ORIGIN.test(text) ? URL.parse(text) : null;
  if (url === null) {
    const allowed = 'origins such as https://app.example.com, without a path, or *';
    throw badValue('QUEEN_CORS_ORIGINS', text, allowed);
  }
  // Not `url.origin`, which is "null" for the schemes of extensions and app shells.
  return `${url.protocol}//${url.host}`;
}

function parseHost(text: string): string {
  const name = text.toLowerCase();
  if (HOST_PATTERN.test(name)) return name;
  const allowed = 'host names without a port, such as localhost or *.example.com, or *';
  throw badValue('QUEEN_ALLOWED_HOSTS', text, allowed);
}
