import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Client, credentials } from '@grpc/grpc-js';
import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { EtcdCoordination } from '@synod/metadata';
import { eventually, whereInstalled } from '@synod/harness';
import { GrpcChannels, statusOf } from '@synod/rpc';
import { systemClock, systemRandom, systemTimers } from '@synod/runtime';
import { outcomeOf } from './caller';
import { Etcdctl } from './etcdctl';
import { openKvStream } from './kv-stream';
import { MEMBER_METHODS } from './member-methods';
import { TestCluster } from './test-cluster';

const AUTH = serviceDefinition('etcdserverpb.Auth');
const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const LOCK = serviceDefinition('v3lockpb.Lock');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');
const WATCH = serviceDefinition('etcdserverpb.Watch');
const channels = new GrpcChannels();
let cluster: TestCluster;
let root: string;
let ann: string;

const address = (index = 0): string => cluster.endpoints[index] ?? '';

function call<Request extends MessageShape, Response extends MessageShape>(
  method: MethodDefinition<Request, Response>,
  request: Request['input'],
  metadata: Readonly<Record<string, string>> = {},
  at = address(),
): Promise<Response['output']> {
  return channels.callUnary(at, method, request, { deadlineMs: 15_000, metadata });
}

const bytes = (text: string): Buffer => Buffer.from(text);
const allow = (key: string, rangeEnd = '', permType: 'READ' | 'WRITE' | 'READWRITE' = 'READWRITE') => ({
  permType,
  key: bytes(key),
  rangeEnd: bytes(rangeEnd),
});

async function authenticate(name: string, password: string, at?: string): Promise<string> {
  return (await call(AUTH.Authenticate, { name, password }, {}, at)).token;
}

/**
 * Creates three users and enables authentication. `root` may do everything. `ann` may use all keys below `ann/` and read `shared/`. `cert`
 * has no password.
 */
beforeAll(async () => {
  cluster = await TestCluster.start(3);
  await call(AUTH.UserAdd, { name: 'root', password: 'rootpw' });
  await call(AUTH.RoleAdd, { name: 'root' });
  await call(AUTH.UserGrantRole, { user: 'root', role: 'root' });
  await call(AUTH.UserAdd, { name: 'ann', password: 'annpw' });
  await call(AUTH.UserAdd, { name: 'cert', options: { noPassword: true } });
  await call(AUTH.RoleAdd, { name: 'ann' });
  await call(AUTH.RoleGrantPermission, { name: 'ann', perm: allow('ann/', 'ann0') });
  await call(AUTH.RoleGrantPermission, { name: 'ann', perm: allow('shared/', 'shared0', 'READ') });
  await call(AUTH.UserGrantRole, { user: 'ann', role: 'ann' });
  await call(KV.Put, { key: bytes('secret'), value: bytes('1') });
  await call(AUTH.AuthEnable, {});
  root = await authenticate('root', 'rootpw');
  ann = await authenticate('ann', 'annpw');
});

afterAll(async () => {
  channels.close();
  await cluster.destroy();
});

// Checks the bug CVE-2026-33413: in etcd, several calls needed no authentication.
it.each(MEMBER_METHODS.filter(({ rule }) => rule !== 'open'))(
  '$service $method is rejected without a token',
  async ({ service, method }) => {
    const definitions: Readonly<Record<string, MethodDefinition<MessageShape, MessageShape>>> =
      serviceDefinition(service);
    const definition = definitions[method];
    if (definition === undefined) throw new Error('no such method');
    expect(await refusalOf(definition)).toMatch(
      // Only a secure cluster serves `Access`.
      service === 'synod.consensus.v1.Access'
        ? /^unknown service/
        : /^(rpc error: code = InvalidArgument desc = )?etcdserver: user name is empty$/,
    );
  },
);

/** Request that the tests send to every method of the API. Each method uses only the fields that it knows. */
const REQUEST = {
  ID: '1',
  key: bytes('secret'),
  name: bytes('secret'),
  perm: allow('a'),
  leader: { name: bytes('secret'), key: bytes('secret') },
  success: [{ requestRange: { key: bytes('secret') } }],
};

/** First response on a bidirectional stream. Some methods report errors in `cancelReason`, others in `responses`. */
interface FirstAnswer {
  readonly cancelReason?: string;
  readonly responses?: readonly { readonly error: { readonly message: string } | null }[];
}

/**
 * Calls a method without an access token.
 * @returns `done` on success; otherwise the error text, from the status or from the stream's first message
 */
async function refusalOf(method: MethodDefinition<MessageShape, MessageShape>): Promise<string> {
  // The Auth service has names of type string. Other services have names of type bytes.
  const request = method.path.includes('.Auth/') ? { ...REQUEST, name: 'secret' } : REQUEST;
  if (!method.responseStream) return outcomeOf(call(method, request));
  if (!method.requestStream) return serverStreamOutcome(method);
  return new Promise((resolve) => {
    const stream = channels.openStream(
      address(),
      method,
      {
        receive: (response) => {
          const { cancelReason, responses } = response as FirstAnswer;
          resolve(cancelReason ?? responses?.[0]?.error?.message ?? 'done');
        },
        closed: (error) => resolve(statusOf(error)?.details ?? 'ended'),
      },
      { idempotent: true, metadata: {} },
    );
    stream.send({ ...REQUEST, createRequest: REQUEST, requests: [{ id: 1, put: REQUEST }] });
  });
}

/**
 * Calls a server-streaming method with the standard gRPC client.
 * @returns the error's text, or `done` if a message arrives
 */
function serverStreamOutcome({
  path,
  requestSerialize,
  responseDeserialize,
}: MethodDefinition<MessageShape, MessageShape>): Promise<string> {
  const client = new Client(address(), credentials.createInsecure());
  return new Promise<string>((resolve) => {
    const stream = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, REQUEST);
    stream.on('data', () => resolve('done'));
    stream.on('error', (error: Error) => resolve((error as { details?: string }).details ?? error.message));
    stream.on('end', () => resolve('ended'));
  }).finally(() => client.close());
}

it('a client without a token can find out that it must authenticate', async () => {
  expect(await call(AUTH.AuthStatus, {})).toMatchObject({ enabled: true });
  expect(await outcomeOf(authenticate('ann', 'wrong'))).toBe(
    'etcdserver: authentication failed, invalid user ID or password',
  );
  expect(await outcomeOf(authenticate('nobody', 'x'))).toBe(
    'etcdserver: authentication failed, invalid user ID or password',
  );
  expect(await outcomeOf(authenticate('cert', ''))).toBe(
    'etcdserver: authentication failed, invalid user ID or password',
  );
  expect(await outcomeOf(call(KV.Range, { key: bytes('ann/') }, { token: 'forged' }))).toBe(
    'etcdserver: invalid auth token',
  );
  expect(await outcomeOf(call(KV.Range, { key: bytes('ann/') }, { authorization: `Bearer ${ann}` }))).toBe('done');
});

it('a token is valid on every member, whichever issued it', async () => {
  for (const index of [0, 1, 2]) {
    const own = await authenticate('ann', 'annpw', address(index));
    for (const other of [0, 1, 2]) {
      await call(KV.Put, { key: bytes('ann/x'), value: bytes('1') }, { token: own }, address(other));
    }
  }
});

it('a user reaches only permitted keys, by any kind of call', async () => {
  const token = { token: ann };
  const denied = 'etcdserver: permission denied';
  expect(await outcomeOf(call(KV.Range, { key: bytes('secret') }, token))).toBe(denied);
  expect(await outcomeOf(call(KV.Range, { key: bytes('secret'), serializable: true }, token))).toBe(denied);
  expect(await outcomeOf(call(KV.Range, { key: bytes('ann/'), rangeEnd: bytes('\0') }, token))).toBe(denied);
  expect(await outcomeOf(call(KV.Put, { key: bytes('shared/x'), value: bytes('1') }, token))).toBe(denied);
  const nested = { success: [{ requestTxn: { success: [{ requestPut: { key: bytes('secret') } }] } }] };
  expect(await outcomeOf(call(KV.Txn, nested, token))).toBe(denied);
  expect(await outcomeOf(call(KV.Compact, { revision: '1' }, token))).toBe(denied);
  const stream = openKvStream(channels, address(1), token);
  const asked = stream.ask([
    { put: { key: bytes('secret') } },
    { put: { key: bytes('ann/s') } },
    { range: { key: bytes('secret') } },
  ]);
  const answers = (await Promise.all(asked)).map((answer) => answer?.error?.message ?? answer?.outcome);
  expect(answers).toEqual([denied, 'put', denied]);
  stream.close();
  expect(await outcomeOf(call(MAINTENANCE.Status, {}, token))).toBe(denied);
  expect(await outcomeOf(call(AUTH.UserAdd, { name: 'eve', password: 'x' }, token))).toBe(denied);
  expect(await outcomeOf(call(LOCK.Lock, { name: bytes('secret') }, token))).toBe(denied);
  expect(await outcomeOf(call(LOCK.Unlock, { key: bytes('secret') }, token))).toBe(denied);
  expect(await outcomeOf(call(LOCK.Lock, { name: bytes('ann/lock') }, token))).toBe('done');
  expect(await call(AUTH.UserGet, { name: 'ann' }, token)).toMatchObject({ roles: ['ann'] });
  expect(await call(AUTH.RoleGet, { role: 'ann' }, token)).toMatchObject({
    perm: [{ permType: 'READWRITE' }, { permType: 'READ' }],
  });
  expect(await outcomeOf(call(AUTH.UserGet, { name: 'root' }, token))).toBe(denied);
  // A caller can declare itself a service. This gives the caller no permissions, not even for the keys that services use.
  const service = { ...token, 'synod-identity': 'service' };
  expect(await outcomeOf(call(KV.Put, { key: bytes('\0synod/x'), value: bytes('1') }, service))).toBe(denied);
  const lease = (await call(LEASE.LeaseGrant, { TTL: 60 }, { token: root })).ID;
  await call(KV.Put, { key: bytes('secret'), value: bytes('2'), lease }, { token: root });
  expect(await outcomeOf(call(LEASE.LeaseRevoke, { ID: lease }, token))).toBe(denied);
  expect(await outcomeOf(call(LEASE.LeaseTimeToLive, { ID: lease, keys: true }, token))).toBe(denied);
  expect(await outcomeOf(call(KV.Put, { key: bytes('ann/x'), value: bytes('1'), lease }, token))).toBe(denied);
});

/**
 * Opens a watch as the user `ann`.
 * @returns the messages that the watch receives, as text
 */
function watch(key: string, rangeEnd = ''): { messages: string[]; until: (count: number) => Promise<string[]> } {
  const messages: string[] = [];
  const stream = channels.openStream(
    address(1),
    WATCH.Watch,
    {
      receive: ({ created, canceled, cancelReason, events }) => {
        if (canceled) messages.push(cancelReason);
        else if (created) messages.push('created');
        for (const { kv } of events) messages.push(`event ${kv?.key.toString() ?? ''}`);
      },
      closed: () => undefined,
    },
    { idempotent: true, metadata: { token: ann } },
  );
  stream.send({ createRequest: { key: bytes(key), ...(rangeEnd === '' ? {} : { rangeEnd: bytes(rangeEnd) }) } });
  return {
    messages,
    until: async (count) => {
      await eventually(`${count} answers to a watch`, () => messages.length >= count);
      stream.close();
      return messages;
    },
  };
}

const DENIED = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';

// Bug GHSA-xg4h-6gfc-h4m8 of etcd: for a watch without an end key, only the permission for the first key was checked.
it('a watch of keys without read permission is rejected', async () => {
  expect(await watch('secret').until(1)).toEqual([DENIED]);
  expect(await watch('ann/x', '\0').until(1)).toEqual([DENIED]);
});

it('a watch ends when its user loses the read permission', async () => {
  await call(AUTH.RoleGrantPermission, { name: 'ann', perm: allow('once/', 'once0') }, { token: root });
  // This read returns only after the member has applied the new permission. The watch is on the same member.
  await call(KV.Range, { key: bytes('once/') }, { token: root }, address(1));
  const watching = watch('once/', 'once0');
  await eventually('the watch', () => watching.messages.length >= 1);
  await call(KV.Put, { key: bytes('once/x'), value: bytes('1') }, { token: root });
  await eventually('the event', () => watching.messages.length >= 2);
  await call(
    AUTH.RoleRevokePermission,
    { role: 'ann', key: bytes('once/'), rangeEnd: bytes('once0') },
    { token: root },
  );
  await call(KV.Put, { key: bytes('once/y'), value: bytes('1') }, { token: root });
  expect(await watching.until(3)).toEqual(['created', 'event once/x', DENIED]);
});

/** Creates the etcd client that Synod's services use, and logs in with a password. */
function serviceAs(user: string, password: string): EtcdCoordination {
  const ports = { channels, clock: systemClock, timers: systemTimers, random: systemRandom };
  return new EtcdCoordination(ports, {
    endpoints: cluster.endpoints,
    identity: 'service',
    credentials: { user, password },
  });
}

it('services work with a password, and also while authentication is disabled', async () => {
  await call(AUTH.UserAdd, { name: 'services', password: 'a:b' }, { token: root });
  await call(AUTH.RoleAdd, { name: 'services' }, { token: root });
  await call(AUTH.RoleGrantPermission, { name: 'services', perm: allow('\0synod/', '\0synod0') }, { token: root });
  await call(AUTH.UserGrantRole, { user: 'services', role: 'services' }, { token: root });
  const coordination = serviceAs('services', 'a:b');
  const key = bytes('\0synod/test');
  const seen: string[] = [];
  const events = (changes: readonly { readonly type: string }[]): void => {
    seen.push(...changes.map(({ type }) => type));
  };
  coordination.watch({ key, startRevision: 1n }, { events, compacted: () => undefined });
  const put = async (lease: bigint): Promise<void> => {
    const success = [{ kind: 'put' as const, key, value: key, lease }];
    expect(await coordination.transaction({ compare: [], success, failure: [] })).toMatchObject({ succeeded: true });
  };
  const lease = await coordination.grantLease(60);
  await put(lease);
  expect(await coordination.keepLeaseAlive(lease)).toBe(60);
  // The client's token stays valid when a role is added, but not when the client's password changes. The client must handle both cases.
  await call(AUTH.RoleAdd, { name: 'another' }, { token: root });
  await put(lease);
  await call(AUTH.UserChangePassword, { name: 'services', password: 'a:b' }, { token: root });
  await put(lease);
  await coordination.revokeLease(lease);
  await eventually('four events', () => seen.length >= 4);
  expect(seen).toEqual(['put', 'put', 'put', 'delete']);
  await expect(serviceAs('services', 'wrong').range(key)).rejects.toMatchObject({ kind: 'unauthenticated' });
  await call(AUTH.AuthDisable, {}, { token: root });
  await put(0n);
  await call(AUTH.AuthEnable, {});
  [root, ann] = [await authenticate('root', 'rootpw'), await authenticate('ann', 'annpw')];
  await put(0n);
  coordination.close();
});

whereInstalled('etcdctl', 'users and roles through etcdctl', () => {
  const etcdctl = new Etcdctl(() => cluster.endpoints);
  const asRoot = etcdctl.with('--user', 'root:rootpw');
  const asBob = etcdctl.with('--user', 'bob:bobpw');
  const asNewBob = etcdctl.with('--user', 'bob:newpw');
  const denied = 'etcdserver: permission denied';

  /**
   * Runs etcdctl.
   * @returns the output of etcdctl, or the text of its error
   */
  async function answer(from: Etcdctl, ...args: string[]): Promise<string> {
    const { out, err } = await from.run(args);
    return /Error: (.*)/.exec(err)?.[1] ?? out.toString().trim();
  }

  it('can be administered', async () => {
    const as = (...args: string[]): Promise<string> => answer(asRoot, ...args);
    expect(await as('user', 'add', 'bob:bobpw')).toBe('User bob created');
    expect(await as('role', 'add', 'bob')).toBe('Role bob created');
    expect(await as('role', 'grant-permission', 'bob', '--prefix=true', 'readwrite', 'bob/')).toBe('Role bob updated');
    expect(await as('role', 'grant-permission', 'bob', '--from-key=true', 'read', 'x')).toBe('Role bob updated');
    expect(await as('role', 'grant-permission', 'bob', 'write', 'mailbox')).toBe('Role bob updated');
    expect(await as('user', 'grant-role', 'bob', 'bob')).toBe('Role bob is granted to user bob');
    expect(await as('user', 'list')).toBe('ann\nbob\ncert\nroot\nservices');
    expect(await as('role', 'list')).toBe('ann\nanother\nbob\nroot\nservices');
    expect(await as('user', 'get', 'bob')).toBe('User: bob\nRoles: bob');
    expect(await as('role', 'get', 'bob')).toBe(
      'Role bob\nKV Read:\n\t[bob/, bob0) (prefix bob/)\n\t[x, <open ended>\nKV Write:\n\t[bob/, bob0) (prefix bob/)\n\tmailbox',
    );
    expect(await as('user', 'add', 'bob:again')).toBe('etcdserver: user name already exists');
    expect(await as('user', 'delete', 'root')).toBe('etcdserver: invalid auth management');
  });

  it('limit a user to the permitted keys, until the role is revoked', async () => {
    const as = (...args: string[]): Promise<string> => answer(asBob, ...args);
    expect(await as('put', 'bob/1', 'one')).toBe('OK');
    expect(await as('get', 'bob/', '--prefix')).toBe('bob/1\none');
    expect(await as('put', 'mailbox', 'hello')).toBe('OK');
    expect(await as('get', 'mailbox')).toBe(denied);
    expect(await as('get', 'y', '--from-key', '--limit=1')).toBe('');
    expect(await as('put', 'y', '1')).toBe(denied);
    expect(await as('user', 'list')).toBe(denied);
    expect(await as('member', 'list')).toContain('started, n1');
    expect(await answer(etcdctl.with('--user', 'bob:wrong'), 'get', 'bob/1')).toBe(
      'etcdserver: authentication failed, invalid user ID or password',
    );
    expect(await answer(etcdctl, 'get', 'bob/1')).toBe('etcdserver: user name is empty');
    await call(AUTH.UserChangePassword, { name: 'bob', password: 'newpw' }, { token: root });
    expect(await as('get', 'bob/1')).toContain('authentication failed');
    expect(await answer(asNewBob, 'get', 'bob/1')).toBe('bob/1\none');
    expect(await answer(asRoot, 'user', 'revoke-role', 'bob', 'bob')).toBe('Role bob is revoked from user bob');
    expect(await answer(asNewBob, 'get', 'bob/1')).toBe(denied);
  });

  it('survive the death of the leader', async () => {
    await asRoot.text('user', 'grant-role', 'bob', 'bob');
    const { endpoint } = await asRoot.leading();
    const leader = cluster.members.find(({ address }) => address === endpoint)!;
    const others = cluster.endpoints.filter((each) => each !== endpoint);
    await leader.kill('SIGKILL');
    expect(await asNewBob.at(...others).persist('put', 'bob/2', 'two')).toBe('OK\n');
    expect(await answer(asNewBob.at(...others), 'put', 'y', '1')).toBe(denied);
    leader.start();
    await leader.ready();
    expect(await answer(asNewBob.at(endpoint), 'get', 'bob/2')).toBe('bob/2\ntwo');
    expect(await answer(asNewBob.at(endpoint), 'get', 'secret')).toBe(denied);
    expect(await answer(etcdctl.at(endpoint), 'get', 'bob/2')).toBe('etcdserver: user name is empty');
  });
});

it('only an administrator can disable authentication', async () => {
  expect(await outcomeOf(call(AUTH.AuthDisable, {}, { token: await authenticate('ann', 'annpw') }))).toBe(
    'etcdserver: permission denied',
  );
  await call(AUTH.AuthDisable, {}, { token: await authenticate('root', 'rootpw') });
  expect(await outcomeOf(call(KV.Range, { key: bytes('secret') }))).toBe('done');
  expect(await outcomeOf(authenticate('root', 'rootpw'))).toBe('etcdserver: authentication is not enabled');
});

it('a signed token stays valid after a restart', async () => {
  const signed = await TestCluster.plan(1);
  const [member] = signed.members;
  if (member === undefined) throw new Error('no member');
  try {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const file = path.join(signed.folder, 'token.key');
    writeFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }));
    const flags = ['--auth-token', `jwt,sign-method=ES256,priv-key=${file},ttl=10m`];
    member.start(flags);
    await signed.ready();
    const at = member.address;
    await call(AUTH.UserAdd, { name: 'root', password: 'rootpw' }, {}, at);
    await call(AUTH.UserGrantRole, { user: 'root', role: 'root' }, {}, at);
    await call(AUTH.AuthEnable, {}, {}, at);
    const token = await authenticate('root', 'rootpw', at);
    expect(token.split('.')).toHaveLength(3);
    await call(KV.Put, { key: bytes('a') }, { token }, at);
    await member.kill('SIGKILL');
    member.start(flags);
    await signed.ready();
    await call(KV.Put, { key: bytes('a') }, { token }, at);
    await call(AUTH.RoleAdd, { name: 'new' }, { token }, at);
    expect(await outcomeOf(call(KV.Put, { key: bytes('a') }, { token }, at))).toBe(
      'etcdserver: revision of auth store is old',
    );
    expect(await outcomeOf(call(KV.Put, { key: bytes('a') }, { token: `${token}x` }, at))).toBe(
      'etcdserver: invalid auth token',
    );
  } finally {
    await signed.destroy();
  }
});
