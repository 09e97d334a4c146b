import { readFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { hostNames, parseAddress, type TlsFiles } from '@synod/rpc';
import { leastOffsetMs } from '../store/clocks';

/** Maximum length of a response body, so that an untrusted server cannot exhaust this process's memory. */
const PAGE_LENGTH_MAX = 16 * 2 ** 20;

export interface StatusPage {
  readonly ok: boolean;
  readonly text: string;
  /**
   * Minimum time by which the server's clock is ahead of ours, estimated from the `Date` header. Negative if the server's clock is behind.
   */
  readonly clockAheadMs: number | undefined;
}

interface PageOptions {
  readonly tls: TlsFiles | undefined;
  /** Address of the node for clients. With `--bind`, the HTTP port has an IP address, but the certificate names only this host. */
  readonly advertised: string;
  readonly deadlineMs: number;
}

/** Fetches a page such as `/readyz` from a node. Sends the client certificate, but never a password or a token. */
export async function fetchPage(
  address: string,
  path: string,
  { tls, advertised, deadlineMs }: PageOptions,
): Promise<StatusPage> {
  await hostNames.ready(address);
  const { lookup } = hostNames;
  const target = { ...parseAddress(address), lookup, path, agent: false, signal: AbortSignal.timeout(deadlineMs) };
  const [ca, cert, key] = [tls?.ca, tls?.identity?.cert, tls?.identity?.key].map(
    (file) => file && readFileSync(file.path),
  );
  const checkEitherHost = (called: string, certificate: PeerCertificate): Error | undefined =>
    checkServerIdentity(called, certificate) && checkServerIdentity(parseAddress(advertised).host, certificate);
  const secure = { ...target, ca, cert, key, checkServerIdentity: checkEitherHost };
  const sentMs = Date.now();
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    (tls ? https.get(secure, resolve) : http.get(target, resolve)).on('error', reject);
  });
  const clockAheadMs = leastOffsetMs(Date.parse(response.headers.date ?? ''), sentMs, Date.now());
  let text = '';
  for await (const part of response.setEncoding('utf8') as AsyncIterable<string>) {
    text += part;
    if (text.length > PAGE_LENGTH_MAX) throw new Error(`${path} is too long`);
  }
  return { ok: response.statusCode === 200, text: text.trim(), clockAheadMs };
}
