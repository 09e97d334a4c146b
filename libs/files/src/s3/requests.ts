import { createHash } from 'node:crypto';
import http, { type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import https from 'node:https';
import aws4, { type Credentials } from 'aws4';
import { Backoff, systemClock, systemRandom, systemTimers, UNLIMITED } from '@synod/runtime';
import type { ObjectName } from '../places';
import type { S3Access, S3AccessSource } from './access';
import { encryptionProblem } from './encryption';
import { areSameKeys } from './role-keys';
import { DOUBTFUL_KEYS, refusal, S3Error, STALE_KEYS } from './s3-error';
import { textOf } from './xml';

export interface S3Request extends ObjectName {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  /** Root element that the answer must have. S3 may send status 200 first, and then an error or nothing. */
  readonly answer?: string;
  /** Whether the server may work for minutes before it answers. */
  readonly slow?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** Limits on waiting for a server. */
export interface Patience {
  /** Number of tries of one request. */
  readonly tries: number;
  /** Upper bound on the first pause. The bound doubles with each try. */
  readonly pauseUs: number;
  /** Longest silence of a connection. */
  readonly silenceMs: number;
}

/** Patience of a node: pauses of about 3 s in all. The scheduler repeats whatever fails for longer. */
export const BRIEF: Patience = { tries: 6, pauseUs: 200_000, silenceMs: 20_000 };
/** Patience of a program that nobody repeats: pauses of about half a minute in all, which outlasts a restart of the server. */
export const LASTING: Patience = { ...BRIEF, tries: 16 };

const PAUSE_US_MAX = 5_000_000;
/** Wait for renewed keys after the server has refused the old ones, in first pauses. Another program may be about to write them. */
const RENEWAL_PAUSES = 5;
/** Least time between two renewals after refusals that mostly have other causes than the keys. */
const DOUBT_PAUSE_US = 60_000_000;
const SLOW_SILENCE_MS = 600_000;
/** Maximum size of an answer that is read whole. A page of 1,000 escaped keys has at most 4 MB. */
const ANSWER_BYTES_MAX = 16 * 2 ** 20;
/** Maximum size of an object that is read whole. */
const OBJECT_BYTES_MAX = 2 ** 30;
const PORTS = { clock: systemClock, timers: systemTimers, random: systemRandom };
const VERBS = { GET: 'read', HEAD: 'read', PUT: 'write', POST: 'write', DELETE: 'delete' } as const;

/** Sends signed requests to an S3 server. Follows no redirect, so the keys reach no other host. */
export class S3Requests {
  /** Latest renewal after a refusal that may be due to the keys, and the time from which another may follow. */
  private doubt: Promise<unknown> | undefined;
  private doubtsAtUs = -Infinity;

  constructor(
    private readonly access: S3AccessSource,
    private readonly patience: Patience,
  ) {}

  /** Sends a request until it succeeds or fails for good, and returns the whole answer. */
  call(request: S3Request): Promise<{ headers: IncomingHttpHeaders; text: string }> {
    return this.retry(async () => {
      const response = await this.send(request);
      const text = await bodyOf(response, request);
      if (request.answer === undefined ? !text.includes('</Error>') : text.includes(`</${request.answer}>`))
        return { headers: response.headers, text };
      throw textOf(text, 'Code') === undefined
        ? broken(request, 'the answer is not that of S3, or incomplete')
        : refusal(actionOf(request), 200, text);
    }, request.signal);
  }

  /** Reads a whole object, and begins again if the connection breaks. */
  download(name: ObjectName): Promise<Buffer> {
    const request = { ...name, method: 'GET' } as const;
    return this.retry(async () => {
      const response = await this.send(request);
      const bytes = await bytesOf(response, request, OBJECT_BYTES_MAX);
      // A proxy may send its own page with status 200.
      if (response.headers.etag === undefined) throw broken(request, 'the answer is not the object');
      return bytes;
    });
  }

  /** Repeats an idempotent action with backoff while the server is unavailable. */
  async retry<T>(action: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    let backoff: Backoff | undefined;
    for (let tried = 1; ; tried++) {
      try {
        return await action();
      } catch (error) {
        const passing = error instanceof S3Error && error.kind === 'unavailable';
        if (!passing || tried >= this.patience.tries || signal?.aborted === true) throw error;
        backoff ??= new Backoff(PORTS, this.patience.pauseUs, PAUSE_US_MAX);
        await backoff.pause(UNLIMITED);
      }
    }
  }

  /** Sends a request, and returns a successful response whose body is still to be read. Sends it again only with renewed keys. */
  async send(request: S3Request): Promise<IncomingMessage> {
    const used = await this.access();
    try {
      return await this.sendWith(used, request);
    } catch (error) {
      const renewed = error instanceof S3Error ? await this.renewedAfter(error, used) : used;
      if (areSameKeys(renewed, used)) throw error;
      return this.sendWith(renewed, request);
    }
  }

  /** Returns new keys if they may cure a refusal, and otherwise the used ones. */
  private async renewedAfter({ s3Code }: S3Error, used: S3Access): Promise<S3Access> {
    if (STALE_KEYS.includes(s3Code)) {
      const renewed = await this.access(used);
      if (!areSameKeys(renewed, used)) return renewed;
      await new Promise<void>((wake) => systemTimers.after(RENEWAL_PAUSES * this.patience.pauseUs, wake));
      return this.access(used);
    }
    if (!DOUBTFUL_KEYS.includes(s3Code)) return used;
    if (systemClock.monotonicUs() >= this.doubtsAtUs) {
      this.doubtsAtUs = systemClock.monotonicUs() + DOUBT_PAUSE_US;
      this.doubt = Promise.try(this.access, used).catch(() => undefined);
    }
    await this.doubt;
    return this.access();
  }

  private async sendWith(access: S3Access, request: S3Request): Promise<IncomingMessage> {
    const { method, body, signal } = request;
    const { url, path } = addressOf(access, request);
    const transport = url.protocol === 'https:' ? https : http;
    const digest = createHash('sha256')
      .update(body ?? '')
      .digest('hex');
    const encryption = beginsObject(request) ? access.encryption : undefined;
    const headers = {
      ...request.headers,
      ...encryption,
      'x-amz-content-sha256': digest,
      ...(VERBS[method] === 'write' && { 'content-length': String(body?.length ?? 0) }),
      // Buckets with object lock demand this header, and servers that ignore the other digest check this one.
      ...(body && { 'content-md5': createHash('md5').update(body).digest('base64') }),
    };
    const signed = aws4.sign(
      { service: 's3', region: access.region, host: url.host, method, path, headers },
      access as Credentials,
    );
    const timeout = request.slow === true ? SLOW_SILENCE_MS : this.patience.silenceMs;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = transport.request(
        url,
        { method, path: signed.path, headers: signed.headers, timeout, signal },
        resolve,
      );
      sent.on('timeout', () => sent.destroy(Object.assign(new Error('silence'), { code: 'ETIMEDOUT' })));
      sent.on('error', (error) => reject(connectionError(request, url, error)));
      sent.end(body);
    });
    const { statusCode = 0 } = response;
    if (statusCode >= 200 && statusCode < 300) {
      const wanted = VERBS[method] === 'write' ? access.encryption : undefined;
      const problem = wanted && encryptionProblem(wanted, response.headers, beginsObject(request));
      if (problem === undefined) return response;
      // An error may follow status 200.
      const text = await bodyOf(response, request);
      if (textOf(text, 'Code') !== undefined) throw refusal(actionOf(request), statusCode, text);
      throw new S3Error('failed-precondition', `cannot ${actionOf(request)}: ${problem}`);
    }
    const text = await bodyOf(response, request);
    if (method === 'HEAD' && [301, 400, 403].includes(statusCode)) {
      // The answer to a HEAD has no body. A GET fails in the same way, and names the cause.
      (await this.sendWith(access, { ...request, method: 'GET', headers: { range: 'bytes=0-0' } })).destroy();
    }
    const region = response.headers['x-amz-bucket-region']?.toString() ?? textOf(text, 'Region');
    throw refusal(actionOf(request), statusCode, text, region);
  }
}

/** Reports whether a request writes or copies a whole object, or begins a multipart upload. The parts take their encryption from that. */
function beginsObject({ method, query }: S3Request): boolean {
  return method === 'PUT' ? query === undefined : method === 'POST' && query?.['uploads'] !== undefined;
}

/** Returns the server and the path of a request. The path bypasses `URL`, which would normalize it. */
export function addressOf(
  { endpoint, virtualHosts }: S3Access,
  { bucket, key, query = {} }: Omit<S3Request, 'method'>,
): { url: URL; path: string } {
  const url = new URL(endpoint);
  // A wildcard certificate covers no dots, and an IP address has no subdomains.
  const inHost = virtualHosts && !/^(\[.*\]|[\d.]+)$/.test(url.hostname) && /^[a-z0-9-]+$/.test(bucket);
  if (inHost) url.hostname = `${bucket}.${url.hostname}`;
  const names = [url.pathname.slice(1), inHost ? '' : bucket, escapeKey(key)].filter((name) => name !== '');
  const pairs = Object.entries(query).map(([name, value]) => `${name}=${escapeName(value)}`);
  return { url, path: `/${names.join('/')}${pairs.length === 0 ? '' : `?${pairs.join('&')}`}` };
}

export function escapeKey(key: string): string {
  return key.split('/').map(escapeName).join('/');
}

/** Escapes all but the unreserved characters of RFC 3986, as Signature Version 4 demands. */
function escapeName(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Returns the error for an exchange that ended half-way. */
export function broken(request: S3Request, reason: string): S3Error {
  return new S3Error('unavailable', `cannot ${actionOf(request)}: ${reason}`);
}

function connectionError(request: S3Request, { origin }: URL, { code = 'no answer' }: NodeJS.ErrnoException): S3Error {
  if (!/CERT|SSL|TLS|EPROTO|SIGNATURE/.test(code)) return broken(request, `${origin} does not answer (${code})`);
  const advice = 'check AWS_ENDPOINT_URL, or name the authority in NODE_EXTRA_CA_CERTS';
  return new S3Error(
    'failed-precondition',
    `cannot ${actionOf(request)}: TLS with ${origin} failed (${code}); ${advice}`,
  );
}

function actionOf({ method, bucket, key, query }: S3Request): string {
  const prefix = query?.['prefix'];
  return prefix === undefined ? `${VERBS[method]} s3://${bucket}/${key}` : `list s3://${bucket}/${prefix}`;
}

async function bodyOf(response: IncomingMessage, request: S3Request): Promise<string> {
  return (await bytesOf(response, request, ANSWER_BYTES_MAX)).toString();
}

async function bytesOf(response: IncomingMessage, request: S3Request, bytesMax: number): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const piece of response as AsyncIterable<Buffer>) {
      pieces.push(piece);
      if ((bytes += piece.length) > bytesMax) break;
    }
  } catch {
    throw broken(request, 'the connection broke');
  }
  if (bytes > bytesMax) throw broken(request, 'the answer is too large');
  return Buffer.concat(pieces);
}
