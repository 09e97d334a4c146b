// Answers that the S3 documentation allows, but that no real server gives on demand.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { filesOf, readWhole } from '../all-files';
import { resolvePlace } from '../places';
import { readS3Access } from './access';
import { addressOf } from './requests';
import { S3Files } from './s3-files';

type Answer = (response: ServerResponse, request: IncomingMessage) => unknown;

const HOME = mkdtempSync(path.join(tmpdir(), 'synod-s3-'));
const KEYS = {
  HOME,
  AWS_ACCESS_KEY_ID: 'THEKEYID',
  AWS_SECRET_ACCESS_KEY: 'the-secret',
  AWS_SESSION_TOKEN: 'the-token',
};
const TRIES = 3;
let answers: Answer[] = [];
let seen: IncomingMessage[] = [];
let s3: S3Files;
let AWS_ENDPOINT_URL: string;
const server = createServer((request, response) => {
  seen.push(request);
  request.resume().on('end', () => (answers.shift() ?? say(500))(response, request));
});

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  AWS_ENDPOINT_URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  ({ s3 } = filesOf({ ...KEYS, AWS_ENDPOINT_URL }, { tries: TRIES, pauseUs: 100, silenceMs: 20_000 }));
});
beforeEach(() => void ([answers, seen] = [[], []]));
afterAll(() => {
  server.closeAllConnections();
  server.close();
  rmSync(HOME, { recursive: true });
});

function say(status: number, body = '', headers = {}): Answer {
  return (response) => response.writeHead(status, headers).end(body);
}
const error = (code: string): string => `<Error><Code>${code}</Code><Message>THEKEYID the-token</Message></Error>`;
const page = (content: string): Answer => say(200, `<ListBucketResult xmlns="x">${content}</ListBucketResult>`);
const object = (key: string): string => `<Contents><Key>${key}</Key><Size>1</Size><ETag>&#34;v1&#34;</ETag></Contents>`;
const more = (token: string): string =>
  `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;

/** Answers a ranged read of the object `0123456789`, and breaks the connection after `count` bytes. */
function digits(count: number, etag = '"v1"'): Answer {
  return (response, { headers }) => {
    const start = Number(/\d+/.exec(headers.range ?? ''));
    response.writeHead(206, { etag, 'content-range': `bytes ${start}-9/10`, 'content-length': 10 - start });
    response.write('0123456789'.slice(start, start + count), () => response.socket?.end());
  };
}
const read = async (): Promise<string> => String(await readWhole(s3, 's3://bucket/key', '10 v1'));

describe('a read of a whole object', () => {
  it('begins again after a broken connection, and after the page of a proxy', async () => {
    answers = [digits(2), say(200, '<html>'), say(200, '0123456789', { etag: '1' })];
    expect(String(await s3.get('s3://bucket/key'))).toBe('0123456789');
  });

  it('tells a missing object from a missing bucket', async () => {
    answers = [say(404, error('NoSuchKey')), say(404, error('NoSuchBucket'))];
    expect(await s3.get('s3://bucket/key')).toBeUndefined();
    await expect(s3.get('s3://bucket/key')).rejects.toThrow('create the bucket');
  });
});

describe('a read', () => {
  it('continues where a connection broke, in the same version, however often that happens', async () => {
    answers = [digits(2), say(503, error('SlowDown')), digits(2), digits(2), digits(2), digits(2)];
    expect(await read()).toBe('0123456789');
    expect(seen.map(({ headers }) => headers.range)).toEqual([0, 2, 2, 4, 6, 8].map((start) => `bytes=${start}-9`));
    expect(new Set(seen.map(({ headers }) => headers['if-match']))).toEqual(new Set(['"v1"']));
  });

  it.each([
    ['refuses the old version', say(412), 'changed or vanished'],
    ['ignores If-Match', digits(10, '"v2"'), 'changed or vanished'],
    ['ignores Range', say(200, '0123456789', { etag: '"v1"', 'content-length': 10 }), 'another range'],
  ])('fails if the server %s', async (_, second, message) => {
    answers = [digits(4), second];
    await expect(read()).rejects.toThrow(message);
  });
});

describe('a listing', () => {
  it('goes on after an empty or half-sent page, and keeps spaces and entities', async () => {
    answers = [page(more('a&amp;+')), say(200, '<ListBucketResult>'), page(object('d/ a&#x9;&lt; ') + object('d/'))];
    expect(await s3.list('s3://bucket/d/')).toMatchObject([{ name: Buffer.from(' a\t< '), info: { stamp: '1 v1' } }]);
    expect(seen[2]?.url).toContain('continuation-token=a%26%2B');
  });

  it('fails instead of ending early', async () => {
    answers = [page(`${object('a')}<IsTruncated>true</IsTruncated>`)];
    await expect(s3.list('s3://bucket/')).rejects.toThrow('cut the listing');
  });
});

describe('a request', () => {
  it('is tried a limited number of times, and signs the session token', async () => {
    await expect(s3.list('s3://bucket/')).rejects.toMatchObject({ kind: 'unavailable' });
    expect(seen).toHaveLength(TRIES);
    expect(seen[0]?.headers.authorization).toMatch(/SignedHeaders=\S*x-amz-security-token/);
  });

  it.each([
    [403, 'AccessDenied', 'check the rights of the keys'],
    [301, 'PermanentRedirect', "set AWS_REGION to the bucket's region"],
  ])('is not repeated after status %i, and its error quotes only the code', async (status, code, advice) => {
    answers = [say(status, error(code), { location: '/elsewhere' })];
    await expect(s3.list('s3://bucket/')).rejects.toMatchObject({
      message: `cannot list s3://bucket/: S3 answered ${status} ${code}; ${advice}`,
    });
    expect(seen).toHaveLength(1);
  });

  it('fails if an error follows status 200, and the upload is aborted', async () => {
    const part = say(200, '', { etag: '"p"' });
    const begun = say(200, '<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>');
    answers = [begun, part, part, say(200, error('InternalError')), say(200, error('EntityTooSmall')), say(204)];
    const sink = s3.create('s3://bucket/key', path.join(HOME, 'spool'));
    sink.write(Buffer.alloc(9 * 2 ** 20));
    await expect(sink.finish()).rejects.toThrow('EntityTooSmall');
    sink.close();
    expect(seen.map(({ method }) => method)).toEqual(['POST', 'PUT', 'PUT', 'POST', 'POST', 'DELETE']);
  });
});

describe('a refusal', () => {
  const denied = [say(403), say(403, error('AccessDenied'))];

  it.each([
    [400, 'ExpiredToken', 'renew the keys'],
    [403, 'SignatureDoesNotMatch', 'check the secret key'],
    [403, 'RequestTimeTooSkewed', "set this machine's clock"],
    [301, 'PermanentRedirect', "set AWS_REGION to the bucket's region, eu-west-1"],
  ])('of a HEAD with status %i names the cause %s', async (status, code, advice) => {
    answers = [say(status), say(status, error(code), { 'x-amz-bucket-region': 'eu-west-1' })];
    await expect(s3.stat('s3://bucket/key')).rejects.toThrow(`${code}; ${advice}`);
  });

  it.each([
    [400, error('KMS.DisabledException'), /KMS.DisabledException; .*SYNOD_S3_KMS_KEY_ID/],
    [404, error('kms:KeyNotFound'), /kms:KeyNotFound; .*KMS key/],
    [
      403,
      '<Error><Code>AccessDenied</Code><Message>hidden may not kms:Decrypt</Message></Error>',
      /^(?!.*hidden).*right kms:Decrypt/,
    ],
  ])('by KMS with status %i names the cause, and is no missing object', async (status, body, cause) => {
    answers = [say(status, body), say(status, body)];
    await expect(s3.get('s3://bucket/key')).rejects.toThrow(cause);
    await expect(read()).rejects.toThrow(cause);
  });

  it('by a busy KMS is retried', async () => {
    answers = [say(400, error('KMS.ThrottlingException')), say(200)];
    await s3.put('s3://bucket/key', Buffer.of(1));
    expect(seen).toHaveLength(2);
  });

  it('of an object does not hide a folder or an absence that a listing shows', async () => {
    answers = [
      ...denied,
      page(object('d/a')),
      ...denied,
      page(''),
      page(object('d2')),
      ...denied,
      page(''),
      page(object('d')),
    ];
    expect(await s3.stat('s3://bucket/d')).toMatchObject({ kind: 'folder' });
    expect(await s3.stat('s3://bucket/d')).toBeUndefined();
    await expect(s3.stat('s3://bucket/d')).rejects.toThrow('AccessDenied');
  });

  it.each(['ServiceUnavailable', 'SlowDown', 'Throttling', 'SomethingNew'])(
    'with %s after status 200 is retried',
    async (code) => {
      const failed = say(200, error(code));
      answers = [failed, say(200, '<CopyObjectResult></CopyObjectResult>'), failed, say(200), failed, digits(10)];
      await s3.copy('s3://bucket/a', 's3://bucket/b', 1);
      await s3.putIfAbsent('s3://bucket/c', Buffer.of(1));
      expect(await read()).toBe('0123456789');
      expect(seen.map(({ url }) => url?.at(-1)).join('')).toBe('bbccyy');
    },
  );

  it('of expired keys is cured by keys that were renewed meanwhile', async () => {
    const renewing = new S3Files(() =>
      readS3Access({ ...KEYS, AWS_ENDPOINT_URL, AWS_SESSION_TOKEN: `t${seen.length}` }),
    );
    answers = [say(400, error('ExpiredToken')), page('')];
    await renewing.list('s3://bucket/');
    expect(seen.map(({ headers }) => headers['x-amz-security-token'])).toEqual(['t0', 't1']);
  });
});

describe('the settings', () => {
  const resolved = (lines: string, env = {}) => {
    const AWS_CONFIG_FILE = path.join(HOME, 'other-config');
    writeFileSync(AWS_CONFIG_FILE, `[default]\naws_access_key_id = i\naws_secret_access_key = s\n${lines}`);
    return readS3Access({ HOME, AWS_CONFIG_FILE, ...env });
  };

  it.each([
    ['setting services', 'services = own\n[services own]\ns3 =\n  endpoint_url = https://s3.test', KEYS],
    ['setting role_arn', 'role_arn = arn', {}],
    ['setting AWS_WEB_IDENTITY_TOKEN_FILE', '', { AWS_WEB_IDENTITY_TOKEN_FILE: 'token' }],
    ['setting credential_process', '[profile work]\ncredential_process = keys', { AWS_PROFILE: 'work' }],
    ['setting use_dualstack_endpoint', 'use_dualstack_endpoint = true', KEYS],
    ['setting use_accelerate_endpoint', 's3 =\n  use_accelerate_endpoint = true', KEYS],
    [
      'setting ignore_configured_endpoint_urls',
      'endpoint_url = https://s3.test\nignore_configured_endpoint_urls = true',
      KEYS,
    ],
    ['setting sso_session', 'sso_session = work', {}],
    ['setting use_fips_endpoint', '', { AWS_USE_FIPS_ENDPOINT: 'true' }],
    ['no profile "typo"', '', { ...KEYS, AWS_PROFILE: 'typo' }],
    ['correct AWS_CONFIG_FILE', '', { ...KEYS, AWS_CONFIG_FILE: path.join(HOME, 'typo') }],
  ])('fail with "%s" instead of choosing another server or other keys', (message, lines, env) => {
    expect(() => resolved(lines, env)).toThrow(message);
  });

  it.each([
    ['services = own\nrole_arn = arn', { ...KEYS, AWS_ENDPOINT_URL_S3: 'https://s3.test' }],
    ['s3 =\n  endpoint_url = https://s3.test\nsqs =\n  endpoint_url = https://sqs.test', {}],
    ['endpoint_url: https://s3.test', {}],
  ])('find the server in %j', (lines, env) => {
    expect(resolved(lines, env).endpoint).toBe('https://s3.test');
  });

  it('come from a profile, unless variables name them', () => {
    const [AWS_CONFIG_FILE, AWS_SHARED_CREDENTIALS_FILE] = [path.join(HOME, 'config'), path.join(HOME, 'keys')];
    writeFileSync(
      AWS_CONFIG_FILE,
      '[profile p]\r\nregion = r1\r\nendpoint_url = https://s3.test/\r\ns3 =\r\n  addressing_style = virtual\r\n',
    );
    writeFileSync(
      AWS_SHARED_CREDENTIALS_FILE,
      '[p]\naws_access_key_id=i\naws_secret_access_key = s=\naws_session_token = t\n[default]\naws_access_key_id=x',
    );
    const env = { HOME, AWS_CONFIG_FILE, AWS_SHARED_CREDENTIALS_FILE, AWS_PROFILE: 'p' };
    const server = { endpoint: 'https://s3.test', region: 'r1', virtualHosts: true };
    expect(readS3Access(env)).toEqual({ ...server, accessKeyId: 'i', secretAccessKey: 's=', sessionToken: 't' });
    expect(readS3Access({ ...env, AWS_ACCESS_KEY_ID: 'j', AWS_SECRET_ACCESS_KEY: 'u' })).toEqual({
      ...server,
      accessKeyId: 'j',
      secretAccessKey: 'u',
    });
  });

  it('are refused without keys, or with a password in the endpoint', () => {
    expect(() => readS3Access({ HOME })).toThrow('there are no keys for S3');
    expect(() => readS3Access({ ...KEYS, AWS_ENDPOINT_URL: 'http://me:hidden@s3.test' })).toThrow(
      /^(?!.*hidden)AWS_ENDPOINT_URL must/,
    );
  });

  it.each([
    [{ AWS_REGION: 'eu-west-1' }, 'shop', 'https://shop.s3.eu-west-1.amazonaws.com/a%20%28b%29//c'],
    [{}, 'shop.example', 'https://s3.us-east-1.amazonaws.com/shop.example/a%20%28b%29//c'],
    [{ AWS_ENDPOINT_URL: 'http://s3.test:9000/base/' }, 'shop', 'http://s3.test:9000/base/shop/a%20%28b%29//c'],
  ])('%j give the address of an object in %s', (env, bucket, address) => {
    const { url, path } = addressOf(readS3Access({ ...KEYS, ...env }), { bucket, key: 'a (b)//c' });
    expect(url.origin + path).toBe(address);
  });
});

describe('a place', () => {
  it.each([
    ['s3://bucket/a/', 's3://bucket/a'],
    ['a:b', '/base/a:b'],
    ['./gs://x', '/base/gs:/x'],
  ])('%s is %s', (place, resolved) => {
    expect(resolvePlace(place, '/base')).toBe(resolved);
  });

  it.each([
    'gs://b/x',
    's3a://b/x',
    'S3://bucket/x',
    's3:/bucket/x',
    'file:///x',
    's3://',
    's3://id:hidden@bucket/x',
    'https://id:hidden@host/x',
    's3://bucket/a/../b',
  ])('%s is refused', (place) => {
    expect(() => resolvePlace(place)).toThrow(/^(?!.*hidden)/);
  });
});
