// What web pages may do. A browser sends simple cross-origin requests without asking, and a pop is a
// GET, so withholding CORS headers is not enough: such requests are refused before they have an effect.

import { isIP } from 'node:net';
import type { Handler } from '../../http/route-facts.ts';
import type { BrowserSettings } from '../../config/browser-settings.ts';
import { empty } from '../../http/response/responses.ts';
import { requestHeader, socketSides } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';
import { withExtraHeaders } from '../../http/response/extra-headers.ts';

/** The wildcard covers headers that later versions add. */
const EXPOSED_HEADERS = 'Queen-Pop-Reason, Queen-Warning, Retry-After, *';
const PREFLIGHT_MAX_AGE_SECONDS = '600';

/** Every browser engine has this word in its `User-Agent`. PowerShell, which also claims to be Mozilla, does not. */
const BROWSER_AGENT = /\bGecko\b/;

/** What Deno asks for. A page cannot set `Accept-Encoding`, and no browser sends this. */
const DENO_ENCODINGS = /^gzip, ?br$/;

/** Whether a browser says that a page of another origin caused the request. */
export function isCrossOrigin(exchange: Exchange): boolean {
  const site = requestHeader(exchange, 'sec-fetch-site');
  // `none` is an address that the user typed. `same-site` includes other ports of localhost.
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  const origin = requestHeader(exchange, 'origin');
  return origin !== undefined && !isOwnUrl(exchange, origin);
}

/**
 * Whether a browser does not show which page caused the request. Over plain HTTP beyond loopback it sends no
 * `Sec-Fetch-Site`, and no `Origin` with an image, a script, a link or a `no-cors` fetch. In those, another site cannot
 * change `User-Agent`, forge `Referer`, or add the SDK's header.
 */
export function isFromUnknownPage(exchange: Exchange): boolean {
  if (!hasBrowserAgent(exchange)) return false;
  if (['sec-fetch-site', 'origin', 'queen-strict'].some((name) => has(exchange, name)))
    return false;
  return !isOwnUrl(exchange, requestHeader(exchange, 'referer') ?? '');
}

/** Also true for a page that disguises its same-origin request: it may replace some headers, but can remove none. */
function mayBeBrowser(exchange: Exchange): boolean {
  if (has(exchange, 'sec-fetch-site') || has(exchange, 'origin')) return true;
  if (hasBrowserAgent(exchange)) return true;
  // The `fetch` of Node and of Deno send it too. Only Node sends `Sec-Fetch-Mode` without `Sec-Fetch-Site`.
  if (!has(exchange, 'accept-language') || has(exchange, 'sec-fetch-mode')) return false;
  return !DENO_ENCODINGS.test(requestHeader(exchange, 'accept-encoding') ?? '');
}

function hasBrowserAgent(exchange: Exchange): boolean {
  return BROWSER_AGENT.test(requestHeader(exchange, 'user-agent') ?? '');
}

function has(exchange: Exchange, header: string): boolean {
  return requestHeader(exchange, header) !== undefined;
}

function isOwnUrl(exchange: Exchange, text: string): boolean {
  // Schemes are not compared, because a proxy may have ended TLS. A page cannot forge
  // `X-Forwarded-Host`: that would need a preflight.
  const forwarded = requestHeader(exchange, 'x-forwarded-host')?.split(',', 1)[0];
  const url = URL.parse(text);
  const isOrigin = (host: string | undefined): boolean =>
    host !== undefined && URL.parse(`${url?.protocol}//${host}`)?.host === url?.host;
  return url !== null && (isOrigin(hostOf(exchange)) || isOrigin(forwarded));
}

/** Whether the user followed a link, so that the page that had the link cannot read the response. */
export function isTopLevelLink(exchange: Exchange): boolean {
  return (
    exchange.req.method === 'GET' &&
    requestHeader(exchange, 'sec-fetch-mode') === 'navigate' &&
    (requestHeader(exchange, 'sec-fetch-dest') ?? 'document') === 'document'
  );
}

/** The request's `Origin`, if `QUEEN_CORS_ORIGINS` allows it. */
export function allowedOrigin(exchange: Exchange, settings: BrowserSettings): string | undefined {
  const { corsOrigins = [] } = settings;
  const origin = requestHeader(exchange, 'origin');
  if (origin === undefined) return undefined;
  return corsOrigins.includes(origin) || corsOrigins.includes('*') ? origin : undefined;
}

/** Whether `Host` is in `patterns`. Other clients and IP addresses always pass: DNS rebinding needs a browser and a name. */
export function isHostAllowed(exchange: Exchange, patterns: readonly string[]): boolean {
  if (!mayBeBrowser(exchange)) return true;
  const host = requestHeader(exchange, 'host')?.toLowerCase();
  // Only HTTP/1.0 clients and calls within the process omit it, and no browser is one.
  if (host === undefined) return true;
  const name = host.replace(/\.?(:\d*)?$/, '').replace(/^\[(.*)\]$/, '$1');
  const matches = (pattern: string): boolean =>
    pattern.startsWith('*.') ? name.endsWith(pattern.slice(1)) : name === pattern;
  return patterns.some(matches) || isIP(name) !== 0;
}

/** Serves a request from an allowed origin: a preflight here, anything else with `handler`. */
export function serveCrossOrigin(
  exchange: Exchange,
  origin: string,
  handler: Handler,
): ReturnType<Handler> {
  const headers = {
    'Access-Control-Allow-Origin': origin,
    'Access-Control-Expose-Headers': EXPOSED_HEADERS,
    Vary: 'Origin',
  };
  return withExtraHeaders(exchange, headers, isPreflight(exchange) ? preflight : handler);
}

function isPreflight(exchange: Exchange): boolean {
  const method = requestHeader(exchange, 'access-control-request-method');
  return exchange.req.method === 'OPTIONS' && method !== undefined;
}

function preflight(exchange: Exchange): Response {
  return empty(204, {
    'Access-Control-Allow-Methods': 'GET, POST, PUT, DELETE',
    'Access-Control-Allow-Headers': requestHeader(exchange, 'access-control-request-headers') ?? '',
    'Access-Control-Max-Age': PREFLIGHT_MAX_AGE_SECONDS,
  });
}

function hostOf(exchange: Exchange): string | undefined {
  const host = requestHeader(exchange, 'host');
  return host ?? (socketSides(exchange) === undefined ? new URL(exchange.req.url).host : undefined);
}
