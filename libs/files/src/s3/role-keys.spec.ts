// All servers are mocks on loopback, and all keys are made up.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { filesOf } from '../all-files';
import { s3AccessOf } from './access';
import { provideKeys } from './aws-providers';
import { RoleKeys } from './role-keys';

const MINUTE_MS = 60_000;

describe('the keys of a role', () => {
  function bench(lifeMs: number | undefined) {
    const state = { nowMs: 0, asked: 0, fails: false };
    const roles = new RoleKeys(
      () => {
        const expiration = lifeMs === undefined ? undefined : new Date(state.nowMs + lifeMs);
        const keys = { accessKeyId: `key-${++state.asked}`, secretAccessKey: 's', expiration };
        return state.fails ? Promise.reject(new Error(`down ${'Secret/'.repeat(8)}`)) : Promise.resolve(keys);
      },
      () => state.nowMs,
    );
    /** Returns the keys at a minute, and lets a renewal in the background end. */
    const keyAt = async (minute: number): Promise<string> => {
      state.nowMs = minute * MINUTE_MS;
      const { accessKeyId } = await roles.get('r');
      await new Promise(setImmediate);
      return accessKeyId;
    };
    return { state, keyAt };
  }

  it.each([
    [60, 5],
    [undefined, 5],
    [4, 2],
  ])('with a life of %p minutes are renewed after %i, and no request waits for that', async (life, due) => {
    const { keyAt } = bench(life && life * MINUTE_MS);
    expect(await Promise.all([keyAt(0), keyAt(0)])).toEqual(['key-1', 'key-1']);
    const keys = [await keyAt(due - 0.1), await keyAt(due), await keyAt(due)];
    expect(keys).toEqual(['key-1', 'key-1', 'key-2']);
  });

  it('stay in use while the provider fails, until their end', async () => {
    const { state, keyAt } = bench(60 * MINUTE_MS);
    await keyAt(0);
    state.fails = true;
    expect([await keyAt(56), await keyAt(56), await keyAt(59), state.asked]).toEqual(['key-1', 'key-1', 'key-1', 3]);
    await expect(keyAt(60)).rejects.toMatchObject({
      kind: 'unavailable',
      message: expect.stringMatching(/: down …$/) as string,
    });
    state.fails = false;
    expect(await keyAt(61)).toBe('key-5');
  });
});

describe('with mocks of AWS', () => {
  const HOME = mkdtempSync(path.join(tmpdir(), 'synod-roles-'));
  const outer = process.env;
  let seen: IncomingMessage[] = [];
  let confirmsEncryption = true;
  let origin: string;
  const server = createServer((request, response) => {
    seen.push(request);
    const { url = '', method, headers } = request.resume();
    const Expiration = new Date(Date.now() + 60 * MINUTE_MS).toISOString();
    const keys = (AccessKeyId: string): string =>
      JSON.stringify({ AccessKeyId, SecretAccessKey: 's', Token: 't', Expiration });
    if (url === '/stalled') return response.write('{');
    if (url === '/container') return response.end(keys('CONTAINER'));
    if (url.startsWith('/latest/')) return response.end(url.endsWith('/role') ? keys('INSTANCE') : 'role');
    if (method === 'POST' && url === '/') {
      const fields = `<AccessKeyId>STS</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>${Expiration}</Expiration>`;
      const name = headers.authorization === undefined ? 'AssumeRoleWithWebIdentity' : 'AssumeRole';
      return response.end(
        `<${name}Response><${name}Result><Credentials>${fields}</Credentials></${name}Result></${name}Response>`,
      );
    }
    const kind = headers['x-amz-server-side-encryption'];
    if (kind !== undefined && confirmsEncryption) response.setHeader('x-amz-server-side-encryption', kind);
    const root = url.includes('uploads') ? 'InitiateMultipartUploadResult' : 'CompleteMultipartUploadResult';
    return response.end(`<${root}></${root}><CopyObjectResult></CopyObjectResult>`);
  });

  beforeAll(async () => {
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    writeFileSync(path.join(HOME, 'token'), 'made-up');
    const profiles =
      '[profile work]\nrole_arn = arn:aws:iam::1:role/r\nsource_profile = own\n[profile own]\naws_access_key_id = i\naws_secret_access_key = s';
    writeFileSync(path.join(HOME, 'config'), profiles);
  });
  beforeEach(() => void ([seen, confirmsEncryption] = [[], true]));
  afterAll(() => {
    process.env = outer;
    server.close().closeAllConnections();
    rmSync(HOME, { recursive: true });
  });

  /** Replaces the environment, which AWS's providers read. Every service that they know is the mock. */
  function environment(variables: Record<string, string>): NodeJS.ProcessEnv {
    const mocks = { AWS_ENDPOINT_URL: origin, AWS_EC2_METADATA_SERVICE_ENDPOINT: origin };
    return (process.env = { HOME, AWS_CONFIG_FILE: path.join(HOME, 'config'), ...mocks, ...variables });
  }

  const SOURCES: [string, string, () => Record<string, string>][] = [
    ['a container', 'CONTAINER', () => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${origin}/container` })],
    ['an instance', 'INSTANCE', () => ({})],
    [
      'a web identity',
      'STS',
      () => ({ AWS_WEB_IDENTITY_TOKEN_FILE: path.join(HOME, 'token'), AWS_ROLE_ARN: 'arn:aws:iam::1:role/r' }),
    ],
    ['a profile', 'STS', () => ({ AWS_PROFILE: 'work' })],
  ];

  it.each(SOURCES)('a request is signed with the role of %s', async (_, key, variables) => {
    await filesOf(environment({ ...variables(), SYNOD_S3_ROLES: 'true' })).s3.put('s3://bucket/key', Buffer.of(1));
    expect(seen.at(-1)?.headers.authorization).toContain(`Credential=${key}/`);
  });

  it.each(SOURCES)(
    'without SYNOD_S3_ROLES, nothing asks for the role of %s, and the error names the option',
    async (_, __, variables) => {
      await expect(filesOf(environment(variables())).s3.get('s3://bucket/key')).rejects.toThrow('SYNOD_S3_ROLES=true');
      expect(seen).toEqual([]);
    },
  );

  it('the end of a request for keys closes the connection of a provider that has stalled', async () => {
    environment({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${origin}/stalled` });
    const ending = new AbortController();
    const asked = once(server, 'request') as Promise<[IncomingMessage]>;
    const ended = provideKeys('r', ending.signal).catch(() => 'failed');
    const [{ socket }] = await asked;
    const closed = new Promise((resolve) => socket.on('close', resolve));
    ending.abort();
    await closed;
    expect(await ended).toBe('failed');
  });

  const KEYS = { AWS_ACCESS_KEY_ID: 'i', AWS_SECRET_ACCESS_KEY: 's' };

  it('each new object asks for the encryption, and no part or read does', async () => {
    const { s3 } = filesOf(environment({ ...KEYS, SYNOD_S3_ENCRYPTION: 'aws:kms', SYNOD_S3_KMS_KEY_ID: 'alias/own' }));
    await s3.put('s3://bucket/a', Buffer.of(1));
    await s3.putIfAbsent('s3://bucket/b', Buffer.of(1));
    await s3.copy('s3://bucket/a', 's3://bucket/c', 1);
    const sink = s3.create('s3://bucket/d', path.join(HOME, 'spool'));
    sink.write(Buffer.alloc(9 * 2 ** 20));
    await sink.finish().finally(() => sink.close());
    await s3.remove(['s3://bucket/a']);
    const keyIds = seen.map(({ headers }) => headers['x-amz-server-side-encryption-aws-kms-key-id']);
    expect(keyIds).toEqual([...Array<string>(4).fill('alias/own'), ...Array<undefined>(4).fill(undefined)]);
  });

  it('a write fails if the server ignores the encryption', async () => {
    confirmsEncryption = false;
    const { s3 } = filesOf(environment({ ...KEYS, SYNOD_S3_ENCRYPTION: 'AES256' }));
    await expect(s3.put('s3://bucket/a', Buffer.of(1))).rejects.toThrow('has not confirmed the encryption');
  });

  it.each([{ SYNOD_S3_ROLES: 'on' }, { SYNOD_S3_ENCRYPTION: 'true' }, { SYNOD_S3_KMS_KEY_ID: 'alias/own' }])(
    '%j is refused',
    (variables) => {
      expect(s3AccessOf(environment({ ...KEYS, ...variables }))).toThrow(`${Object.keys(variables).join()} must be`);
    },
  );
});
