// All servers are mocks on loopback, and all keys are made up.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { filesOf } from '../all-files';
import { s3AccessOf } from './access';
import { provideKeys } from './aws-providers';
import { ENCRYPTION_HEADER, KMS_KEY_HEADER } from './encryption';
import type { KeySource } from './key-source';
import { RoleKeys, type S3Keys } from './role-keys';

const MINUTE_MS = 60_000;
const SOURCE: KeySource = { kind: 'container', name: 'the container', profile: 'default', region: 'r' };

describe('the keys of a role', () => {
  function bench(lifeMs: number | undefined) {
    const state = { nowMs: 0, asked: 0, fails: false, source: SOURCE, server: 'a' };
    const roles = new RoleKeys(
      () => {
        const expiration = lifeMs === undefined ? undefined : new Date(state.nowMs + lifeMs);
        const keys = { accessKeyId: `key-${++state.asked}`, secretAccessKey: 's', expiration };
        return state.fails ? Promise.reject(new Error(`down ${'Secret/'.repeat(8)}`)) : Promise.resolve(keys);
      },
      () => state.nowMs,
    );
    const get = (refused?: S3Keys) => roles.get(() => [state.source, { server: state.server }], refused);
    /** Returns the keys at a minute, and lets a renewal in the background end. */
    const keyAt = async (minute: number): Promise<string> => {
      state.nowMs = minute * MINUTE_MS;
      const { accessKeyId } = await get();
      await new Promise(setImmediate);
      return accessKeyId;
    };
    return { state, keyAt, get };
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

  it('never come from a second source', async () => {
    const { state, keyAt } = bench(60 * MINUTE_MS);
    await keyAt(0);
    state.source = { ...SOURCE, name: 'the instance' };
    expect([await keyAt(10), await keyAt(59), state.asked]).toEqual(['key-1', 'key-1', 1]);
    await expect(keyAt(60)).rejects.toThrow('from the container: the settings now name the instance');
  });

  it('change together with the server', async () => {
    const { state, keyAt, get } = bench(60 * MINUTE_MS);
    await keyAt(0);
    state.server = 'b';
    expect(await get()).toMatchObject({ accessKeyId: 'key-1', server: 'a' });
    await keyAt(5);
    expect(await get()).toMatchObject({ accessKeyId: 'key-2', server: 'b' });
  });

  it('are renewed once for many refusals, and at most once a second', async () => {
    const { state, get } = bench(60 * MINUTE_MS);
    const first = await get();
    const [second, same] = await Promise.all([get(first), get(first)]);
    expect([second.accessKeyId, same, await get(first), await get(second)]).toEqual(['key-2', second, second, second]);
    state.nowMs = 1_000;
    expect(await get(second)).toMatchObject({ accessKeyId: 'key-3' });
  });
});

describe('with mocks of AWS', () => {
  const HOME = mkdtempSync(path.join(tmpdir(), 'synod-roles-'));
  const outer = process.env;
  let seen: IncomingMessage[] = [];
  let confirmsEncryption = true;
  /** Returns status, body and headers of an answer that replaces the usual one. */
  let instead: (request: IncomingMessage) => [number, string, Record<string, string>?] | undefined;
  let origin: string;
  const server = createServer((request, response) => {
    seen.push(request);
    const { url = '', method, headers } = request.resume();
    const Expiration = new Date(Date.now() + 60 * MINUTE_MS).toISOString();
    const keys = (AccessKeyId: string): string =>
      JSON.stringify({ AccessKeyId, SecretAccessKey: 's', Token: 't', Expiration });
    const [status, body, own] = instead(request) ?? [];
    if (status !== undefined) return response.writeHead(status, own).end(body);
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
  beforeEach(() => void ([seen, confirmsEncryption, instead] = [[], true, () => undefined]));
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
    ['AWS_DEFAULT_PROFILE', 'STS', () => ({ AWS_DEFAULT_PROFILE: 'work' })],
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
    const ended = provideKeys(SOURCE, ending.signal).catch(() => 'failed');
    const [{ socket }] = await asked;
    const closed = new Promise((resolve) => socket.on('close', resolve));
    ending.abort();
    await closed;
    expect(await ended).toBe('failed');
  });

  const KEYS = { AWS_ACCESS_KEY_ID: 'i', AWS_SECRET_ACCESS_KEY: 's' };
  const ROLE = 'role_arn = arn:aws:iam::1:role/r';
  const PRINT_KEYS = `printf '{"Version":1,"AccessKeyId":"PROCESS","SecretAccessKey":"s"}'`;
  const SSO = 'sso_start_url = start\nsso_account_id = 1\nsso_region = r\nsso_role_name = r';
  const error = (code: string): string => `<Error><Code>${code}</Code><Message>no</Message></Error>`;

  /** Returns an environment with these lines in the default profile, in which the container and the instance have roles too. */
  function withProfile(lines: string, variables: Record<string, string> = {}): NodeJS.ProcessEnv {
    const AWS_CONFIG_FILE = path.join(HOME, 'own-config');
    writeFileSync(AWS_CONFIG_FILE, `[default]\n${lines}`);
    const container = { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${origin}/container` };
    return environment({ SYNOD_S3_ROLES: 'true', AWS_CONFIG_FILE, ...container, ...variables });
  }

  it.each([
    [
      'credential_process = echo locked >&2 && exit 3',
      {},
      'credential process of the profile default: the process ended with status 3: locked',
    ],
    ['credential_process = no-such-command', {}, /status 127: .*no-such-command/],
    ['credential_process = echo hidden', {}, /^(?!.*hidden).*invalid JSON/],
    ['credential_process = yes', {}, 'status SIGKILL'],
    [`${ROLE}\nsource_profile = b\n[profile b]\ncredential_process = exit 4`, {}, 'status 4'],
    [`${ROLE}\nsource_profile = typo`, {}, 'typo'],
    [`${ROLE}\ncredential_source = Environment`, {}, 'environment variable'],
    [`${ROLE}\nweb_identity_token_file = /no/token`, {}, 'ENOENT'],
    [`${ROLE}\naws_access_key_id = i\naws_secret_access_key = s`, {}, 'exactly one of source_profile'],
    ['source_profile = own', {}, 'needs role_arn'],
    ['aws_access_key_id = i', {}, 'the keys of the profile default'],
    [SSO, {}, 'aws sso login'],
    ['sso_session = typo', {}, 'single sign-on'],
    ['login_session = gone', {}, 'the login of the profile'],
    ['', { AWS_ACCESS_KEY_ID: 'i' }, 'set both of AWS_ACCESS_KEY_ID'],
    ['', { AWS_ROLE_ARN: 'arn' }, 'set both of AWS_WEB_IDENTITY_TOKEN_FILE'],
    ['', { AWS_ROLE_ARN: 'arn', AWS_WEB_IDENTITY_TOKEN_FILE: '/no/token' }, /web identity: ENOENT.*no\/token/],
    ['', { AWS_CONTAINER_CREDENTIALS_FULL_URI: '', AWS_EC2_METADATA_DISABLED: 'true' }, 'METADATA_DISABLED is set'],
  ])('no other provider is asked after %j with %j', async (lines, variables, cause) => {
    await expect(s3AccessOf(withProfile(lines, variables))()).rejects.toThrow(cause);
    expect(seen).toEqual([]);
  });

  it.each([
    ['a container', 403, '{"Code":"NoRole"}', 'the role of the container: NoRole: Server responded with status: 403'],
    ['a container', 200, 'hidden', 'the answer is not JSON'],
    ['an instance', 404, '', 'the role of the instance: 404'],
    ['a web identity', 400, `<ErrorResponse>${error('InvalidIdentityToken')}</ErrorResponse>`, 'InvalidIdentityToken'],
    [
      'a profile',
      403,
      `<ErrorResponse>${error('AccessDenied')}</ErrorResponse>`,
      'role/r of the profile work: AccessDenied',
    ],
  ])('the error of %s with status %i names its cause', async (source, status, body, cause) => {
    instead = () => [status, body];
    const variables = SOURCES.find(([name]) => name === source)![2]();
    await expect(s3AccessOf(environment({ ...variables, SYNOD_S3_ROLES: 'true' }))()).rejects.toThrow(cause);
    expect(new Set(seen.map(({ url }) => url?.split('/')[1])).size).toBe(1);
  });

  it.each([
    [`credential_process = ${PRINT_KEYS}`, {}, 'PROCESS'],
    [`credential_process = ${PRINT_KEYS}`, KEYS, 'i'],
    [`credential_process = ${PRINT_KEYS}`, { ...KEYS, AWS_PROFILE: 'default' }, 'PROCESS'],
    [
      `credential_process = exit 1\n[profile b]\ncredential_process = ${PRINT_KEYS}`,
      { AWS_DEFAULT_PROFILE: 'b' },
      'PROCESS',
    ],
    ['[profile b]\nregion = r', { AWS_PROFILE: 'b' }, 'CONTAINER'],
    ['[profile b]\nregion = r', { ...KEYS, AWS_PROFILE: 'b' }, 'i'],
    [`${ROLE}\ncredential_source = EcsContainer`, {}, 'STS'],
  ])('%j with %j gives the keys %s', async (lines, variables, accessKeyId) => {
    expect(await s3AccessOf(withProfile(lines, variables))()).toMatchObject({ accessKeyId });
  });

  it('single sign-on gives keys', async () => {
    const cache = path.join(HOME, '.aws/sso/cache');
    mkdirSync(cache, { recursive: true });
    const expiration = Date.now() + 60 * MINUTE_MS;
    const token = JSON.stringify({ accessToken: 't', expiresAt: new Date(expiration) });
    writeFileSync(path.join(cache, `${createHash('sha1').update('start').digest('hex')}.json`), token);
    const roleCredentials = { accessKeyId: 'SSO', secretAccessKey: 's', sessionToken: 't', expiration };
    instead = () => [200, JSON.stringify({ roleCredentials })];
    expect(await s3AccessOf(withProfile(SSO))()).toMatchObject({ accessKeyId: 'SSO' });
    rmSync(cache, { recursive: true });
  });

  it('a profile that vanishes does not give way to the container', async () => {
    const access = s3AccessOf(withProfile(`credential_process = ${PRINT_KEYS}`));
    const keys = await access();
    withProfile('');
    await expect(access(keys)).rejects.toThrow('the settings now name the role of the container');
    expect([await access(), seen]).toEqual([keys, []]);
  });

  it.each(['wait', 'exit 0'])(
    'the end of a request for keys ends the children of a process that does %s',
    async (last) => {
      const mark = path.join(HOME, `pid ${last}`);
      withProfile(`credential_process = sleep 100 & echo $! > '${mark}' && ${last}`);
      const ending = new AbortController();
      const ended = provideKeys({ ...SOURCE, kind: 'profile' }, ending.signal).catch(() => 'failed');
      while (!existsSync(mark) || readFileSync(mark, 'utf8') === '') await sleep(10);
      ending.abort();
      expect(await ended).toBe('failed');
      // A zombie has no command line.
      const commandLine = `/proc/${Number(readFileSync(mark, 'utf8'))}/cmdline`;
      while ((await readFile(commandLine, 'utf8').catch(() => '')) !== '') await sleep(10);
    },
  );

  /** Lets the container give new keys each time, and lets S3 refuse some. */
  function refuse(keyIds: RegExp, status: number, code: string): void {
    let asked = 0;
    const rest = { SecretAccessKey: 's', Token: 't', Expiration: new Date(Date.now() + 60 * MINUTE_MS) };
    instead = ({ url, headers }) => {
      if (url === '/container') return [200, JSON.stringify({ AccessKeyId: `KEY${++asked}`, ...rest })];
      return keyIds.test(headers.authorization!) ? [status, error(code)] : undefined;
    };
  }

  it.each(['ExpiredToken', 'InvalidAccessKeyId', 'AccessDenied'])('keys are renewed after %s', async (code) => {
    refuse(/KEY1/, 403, code);
    const { s3 } = filesOf(withProfile(''));
    await Promise.all(['a', 'b', 'c'].map((key) => s3.put(`s3://bucket/${key}`, Buffer.of(1))));
    expect(seen.filter(({ url }) => url === '/container')).toHaveLength(2);
  });

  it('a lasting denial costs one renewal', async () => {
    refuse(/KEY/, 403, 'AccessDenied');
    const { s3 } = filesOf(withProfile(''));
    for (const key of 'abc') await expect(s3.get(`s3://bucket/${key}`)).rejects.toThrow('AccessDenied');
    expect(seen.map(({ url }) => url?.at(-1)).join('')).toBe('rarabc');
  });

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

  const ARN = 'arn:aws:kms:r:1:key/own';

  it.each([
    ['own', 'aws:kms', ARN, 'written'],
    [ARN, 'aws:kms', ARN, 'written'],
    ['alias/own', 'aws:kms', ARN, 'written'],
    ['own', 'aws:kms', 'arn:aws:kms:own', 'written'],
    ['own', 'AES256', '', 'has used AES256 instead of aws:kms'],
    ['own', 'aws:kms:dsse', ARN, 'has used aws:kms:dsse instead of aws:kms'],
    ['wn', 'aws:kms', ARN, 'another KMS key'],
    ['arn:aws:kms:r:2:key/own', 'aws:kms', ARN, 'another KMS key'],
  ])('a write for the key %s that is answered with %s and %s: %s', async (key, kind, used, outcome) => {
    instead = () => [200, '', { [ENCRYPTION_HEADER]: kind, [KMS_KEY_HEADER]: used }];
    const { s3 } = filesOf(environment({ ...KEYS, SYNOD_S3_ENCRYPTION: 'aws:kms', SYNOD_S3_KMS_KEY_ID: key }));
    expect(await s3.put('s3://bucket/a', Buffer.of(1)).then(() => 'written', String)).toContain(outcome);
  });

  it('a multipart upload fails if its end names another encryption', async () => {
    instead = ({ method, url }) =>
      method === 'POST' && url!.includes('uploadId') ? [200, '', { [ENCRYPTION_HEADER]: 'AES256' }] : undefined;
    const { s3 } = filesOf(environment({ ...KEYS, SYNOD_S3_ENCRYPTION: 'aws:kms' }));
    const sink = s3.create('s3://bucket/d', path.join(HOME, 'spool'));
    sink.write(Buffer.alloc(9 * 2 ** 20));
    await expect(sink.finish().finally(() => sink.close())).rejects.toThrow('has used AES256');
  });

  it.each([{ SYNOD_S3_ROLES: 'on' }, { SYNOD_S3_ENCRYPTION: 'true' }, { SYNOD_S3_KMS_KEY_ID: 'alias/own' }])(
    '%j is refused',
    (variables) => {
      expect(s3AccessOf(environment({ ...KEYS, ...variables }))).toThrow(`${Object.keys(variables).join()} must be`);
    },
  );
});
