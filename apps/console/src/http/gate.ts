import type { X509Certificate } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { isLoopback } from '@synod/rpc';

/** Headers of every answer. The page may load and call nothing but the console, and no other page may embed the console. */
export const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join('; '),
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
} as const;

export interface Refusal {
  readonly status: number;
  readonly text: string;
}

/**
 * Refuses a request for a foreign host name. An attacker can point a name of their own at the console's address, and their page would
 * then count as the console's own origin (DNS rebinding).
 * @param certificate certificate of the console; undefined without TLS
 */
export function checkHost(
  { host = '' }: IncomingHttpHeaders,
  certificate: X509Certificate | undefined,
): Refusal | undefined {
  const name = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::\d+)?$/i.exec(host)?.slice(1).join('').toLowerCase() ?? '';
  if (certificate === undefined) {
    if (isLoopback({ host: name, port: 0 })) return undefined;
    return { status: 421, text: 'without TLS, the console answers only to localhost and loopback addresses' };
  }
  const match = isIP(name) === 0 ? certificate.checkHost(name, { subject: 'never' }) : certificate.checkIP(name);
  if (match !== undefined) return undefined;
  return {
    status: 421,
    text: 'the certificate of the console does not list this host; see "synod certs add console --help"',
  };
}

/** Refuses a call that does not come from the console's own page. A browser sets `Origin` on every POST, and no page can forge it. */
export function checkOrigin({ host, origin }: IncomingHttpHeaders, scheme: 'http' | 'https'): Refusal | undefined {
  if (origin === `${scheme}://${host}`) return undefined;
  return { status: 403, text: "only the console's own page may call the console" };
}
