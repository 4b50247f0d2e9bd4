// The proxies that a rolling restart runs behind: with their defaults, and as the manual configures them.

import { readFileSync } from 'node:fs';

const MANUAL = readFileSync(
  new URL('../../../../docs/operating/proxies.md', import.meta.url),
  'utf8',
);
const BLOCKS = [...MANUAL.matchAll(/^```\w+\n(.*?)^```/gms)].map(([, text]) => text!);
const [NGINX, NGINX_PREFIX, TRAEFIK, TRAEFIK_ROUTES] = BLOCKS as [string, string, string, string];

/** One configuration, written with the manual's addresses. */
export interface Setup {
  readonly command: readonly [string, ...string[]];
  readonly files: Readonly<Record<string, string>>;
  readonly scheme: 'http' | 'https';
  readonly prefix: string;
  /** Whether a page's own POST passes. */
  readonly servesBrowsers: boolean;
}

const NGINX_DEFAULTS = `
  upstream queen { server 127.0.0.1:6632; server 127.0.0.1:6633; server 127.0.0.1:6634; }
  server { listen 8443; location / { proxy_pass http://queen; } }`;

const TRAEFIK_DEFAULTS = `
http:
  routers:
    queen: { rule: 'PathPrefix(\`/\`)', service: queen }
  services:
    queen:
      loadBalancer:
        servers: [{ url: 'http://127.0.0.1:6632' }, { url: 'http://127.0.0.1:6633' }, { url: 'http://127.0.0.1:6634' }]
`;

export const SETUPS: Readonly<Record<string, Setup>> = {
  'nginx-defaults': { ...nginx(NGINX_DEFAULTS), scheme: 'http', servesBrowsers: false },
  nginx: nginx(NGINX),
  'nginx-prefix': {
    ...nginx(NGINX.replace(/location \/ \{.*?\}/s, () => NGINX_PREFIX)),
    prefix: '/queen',
  },
  'traefik-defaults': traefik(TRAEFIK_DEFAULTS),
  traefik: { ...traefik(TRAEFIK_ROUTES), scheme: 'https', prefix: '/queen' },
};

/** Puts the proxy's port on loopback and the members' URLs in place of the manual's addresses. */
export function withAddresses(text: string, port: number, memberUrls: readonly string[]): string {
  return text.replaceAll(/127\.0\.0\.1:663([234])|(?<=listen )8443|:8080/g, (_, digit?: string) =>
    digit === undefined ? `127.0.0.1:${port}` : new URL(memberUrls[Number(digit) - 2]!).host,
  );
}

/** Everything that nginx writes stays in its working directory. */
function nginx(http: string): Setup {
  const kinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const paths = kinds.map((kind) => `${kind}_temp_path ${kind};`).join(' ');
  const main = 'daemon off; pid nginx.pid; error_log stderr; events {}';
  return {
    command: ['nginx', '-p', '.', '-c', 'nginx.conf'],
    files: { 'nginx.conf': `${main} http { access_log off; ${paths}\n${http} }` },
    scheme: 'https',
    prefix: '',
    servesBrowsers: true,
  };
}

function traefik(routes: string): Setup {
  return {
    command: ['traefik', '--configFile=traefik.yml'],
    files: { 'traefik.yml': TRAEFIK, 'queen.yml': routes },
    scheme: 'http',
    prefix: '',
    servesBrowsers: true,
  };
}
