import { setTimeout as sleep } from 'node:timers/promises';
import { formatAddress, GrpcChannels, GrpcServer, type ServiceHandlers, status, StatusError } from '@synod/rpc';
import { silentLog, SynodError, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import { messageCodec } from '@synod/messages';
import { EtcdCoordination } from './etcd-client';
import type { EtcdCredentials } from './etcd-session';
import { toOperation } from './etcd-messages';

type Kv = ServiceHandlers<'etcdserverpb.KV'>;
type Watch = NonNullable<ServiceHandlers<'etcdserverpb.Watch'>['Watch']>;
type KeepAlive = NonNullable<ServiceHandlers<'etcdserverpb.Lease'>['LeaseKeepAlive']>;

const cleanups: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

/** Starts a consensus member for tests. Returns the address of the member. */
async function member(kv: Kv, watch?: Watch, keepAlive?: KeepAlive): Promise<string> {
  const server = new GrpcServer({ log: silentLog, fault: () => undefined });
  let logins = 0;
  server.addService('etcdserverpb.Auth', {
    Authenticate: ({ password }) => {
      if (password === 'right') return { token: `token-${++logins}` };
      throw new StatusError(status.INVALID_ARGUMENT, 'etcdserver: authentication failed, invalid user ID or password');
    },
  });
  server.addService('etcdserverpb.KV', kv);
  server.addService('etcdserverpb.Watch', watch === undefined ? {} : { Watch: watch });
  server.addService('etcdserverpb.Lease', keepAlive === undefined ? {} : { LeaseKeepAlive: keepAlive });
  const address = formatAddress(await server.listen('127.0.0.1:0'));
  cleanups.push(() => server.stop({ drainMs: 0 }));
  return address;
}

function client(...endpoints: string[]): EtcdCoordination {
  return clientWith(undefined, ...endpoints);
}

function clientWith(credentials: EtcdCredentials | undefined, ...endpoints: string[]): EtcdCoordination {
  const channels = new GrpcChannels();
  // With this random number generator, the client always begins with the first member.
  const random = { ...systemRandom, below: () => 0 };
  const ports = { channels, clock: systemClock, timers: systemTimers, random };
  const coordination = new EtcdCoordination(ports, { endpoints, identity: 'service', credentials });
  cleanups.push(() => {
    coordination.close();
    channels.close();
  });
  return coordination;
}

const kindOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'done',
    (error: unknown) => (error instanceof SynodError ? error.kind : error),
  );

const key = Buffer.from('k');
const putOnce = { compare: [], success: [{ kind: 'put' as const, key, value: key }], failure: [] };
const answers: Kv = {
  Range: () => ({ header: { revision: '7' }, kvs: [{ key, value: key, modRevision: '5', createRevision: '3' }] }),
  Txn: () => ({ header: { revision: '8' }, succeeded: true, responses: [{ responsePut: {} }] }),
};
const fails = (code: status, details: string): Kv => {
  const refuse = (): never => {
    throw new StatusError(code, details);
  };
  return { Range: refuse, Txn: refuse };
};
const NO_LEADER = fails(status.UNAVAILABLE, 'etcdserver: no leader');

it('asks the next member when one is not there, or has no leader', async () => {
  const coordination = client('127.0.0.1:1', await member(NO_LEADER), await member(answers));
  expect(await coordination.range(key)).toMatchObject({
    revision: 7n,
    entries: [{ modRevision: 5n, createRevision: 3n }],
  });
  expect(await coordination.transaction(putOnce)).toEqual({ revision: 8n, succeeded: true, ranges: [[]] });
});

it('a closed client does not ask the next member', async () => {
  const coordination = client(await member(NO_LEADER), await member(answers));
  const reading = coordination.range(key);
  coordination.close();
  await expect(reading).rejects.toThrow('the client is closed');
});

it('stays with the member that answered', async () => {
  let refused = 0;
  const refusing = await member({
    Range: () => {
      refused++;
      throw new StatusError(status.UNAVAILABLE, 'etcdserver: no leader');
    },
  });
  const coordination = client(refusing, await member(answers));
  for (let round = 0; round < 3; round++) await coordination.range(key);
  expect(refused).toBe(1);
});

it('does not repeat a write that may have been done, and repeats a read', async () => {
  let asked = 0;
  const counted = await member({
    ...answers,
    Txn: () => {
      asked++;
      return { header: { revision: '8' }, succeeded: true };
    },
  });
  const late = fails(status.UNAVAILABLE, 'etcdserver: request timed out, possibly due to previous leader failure');
  expect(await kindOf(client(await member(late), counted).transaction(putOnce))).toBe('outcome-unknown');
  expect(asked).toBe(0);
  expect(await kindOf(client(await member(late), await member(answers)).range(key))).toBe('done');
});

it.each([
  [status.NOT_FOUND, 'etcdserver: requested lease not found', 'not-found'],
  [status.INVALID_ARGUMENT, 'etcdserver: key is not provided', 'invalid-argument'],
  [status.PERMISSION_DENIED, 'etcdserver: permission denied', 'permission-denied'],
  [status.RESOURCE_EXHAUSTED, 'etcdserver: mvcc: database space exceeded', 'no-space'],
])('tells status %d (%s) as %s', async (code, details, kind) => {
  expect(await kindOf(client(await member(fails(code, details))).transaction(putOnce))).toBe(kind);
});

it('a write that an overloaded member has refused is sent again', async () => {
  const overloaded = await member(fails(status.RESOURCE_EXHAUSTED, 'etcdserver: too many requests'));
  expect(await kindOf(client(overloaded, await member(answers)).transaction(putOnce))).toBe('done');
});

it('says who it is, and that it wants a member with a leader', async () => {
  const told: unknown[] = [];
  const address = await member({
    Range: (_, context) => {
      told.push(context.metadata('synod-identity'), context.metadata('hasleader'));
      return {};
    },
  });
  await client(address).range(key);
  expect(told).toEqual(['service', 'true']);
});

// To read a single key, the field `range_end` must be absent. If the field is present but empty, etcd reads all keys from `key` to the last
// one.
it('leaves the end of a range out when it means one key', () => {
  const codec = messageCodec('etcdserverpb.RequestOp');
  for (const kind of ['range', 'delete'] as const) {
    const bytes = codec.encode(toOperation({ kind, key }));
    expect(bytes).toEqual(codec.encode(kind === 'range' ? { requestRange: { key } } : { requestDeleteRange: { key } }));
  }
});

it('renews a lease, and takes a time to live of 0 for its end', async () => {
  const address = await member({}, undefined, async (requests, responses) => {
    for await (const { ID } of requests) responses.send({ ID, TTL: ID === '5' ? '10' : '0' });
  });
  const coordination = client(address);
  expect(await coordination.keepLeaseAlive(5n)).toBe(10);
  expect(await coordination.keepLeaseAlive(6n)).toBe(0);
});

it('concurrent renewals share a stream, and a refusal fails only its own lease', async () => {
  let streams = 0;
  const address = await member({}, undefined, async (requests, responses) => {
    streams++;
    for await (const { ID } of requests) {
      if (ID === '2') throw new StatusError(status.PERMISSION_DENIED, 'etcdserver: permission denied');
      responses.send({ ID, TTL: '10' });
    }
  });
  const coordination = client(address);
  const renew = (...leases: bigint[]) => Promise.all(leases.map((lease) => kindOf(coordination.keepLeaseAlive(lease))));
  expect([await renew(1n, 3n, 5n), streams]).toEqual([['done', 'done', 'done'], 1]);
  expect(await renew(1n, 2n, 3n)).toEqual(['done', 'permission-denied', 'done']);
});

describe('a watch', () => {
  const put = (revision: number) => ({ type: 'PUT' as const, kv: { key, modRevision: String(revision) } });

  it('delivers revision by revision, and goes on at another member after the last one', async () => {
    const starts: string[] = [];
    const serving =
      (from: number, revisions: number[][]): Watch =>
      async (requests, responses) => {
        for await (const { createRequest } of requests) {
          starts.push(createRequest?.startRevision ?? '');
          responses.send({ created: true, header: { revision: String(from) } });
          for (const group of revisions) responses.send({ header: {}, events: group.map(put) });
          return;
        }
      };
    const first = await member({}, serving(4, [[2], [3, 3, 4]]));
    const second = await member({}, serving(6, [[4], [5, 6]]));
    const seen: [bigint, number][] = [];
    const coordination = client(first, second);
    await new Promise<void>((resolve) => {
      coordination.watch(
        { key, startRevision: 2n },
        {
          events: (events, revision) => {
            seen.push([revision, events.length]);
            if (revision === 6n) resolve();
          },
          compacted: () => undefined,
        },
      );
    });
    expect(seen).toEqual([2n, 3n, 4n, 5n, 6n].map((revision) => [revision, revision === 3n ? 2 : 1]));
    expect(starts.slice(0, 2)).toEqual(['2', '5']);
  });

  it('leaves a member that becomes avoided, although that member still answers', async () => {
    const avoided = Promise.withResolvers<undefined>();
    const first = await member(answers, async (_requests, responses) => {
      responses.send({ created: true, header: { revision: '1' } });
      responses.send({ header: {}, events: [put(2)] });
      await avoided.promise;
      responses.send({ header: {}, events: [put(3)] });
    });
    const second = await member(answers, async (requests, responses) => {
      for await (const { createRequest } of requests) {
        if (createRequest !== null) responses.send({ created: true, header: { revision: '2' } });
        responses.send({ header: {}, events: [put(4)] });
      }
    });
    const coordination = client(first, second);
    const next = await new Promise<bigint>((resolve) => {
      const events = (_: unknown, revision: bigint): void => {
        if (revision > 2n) return resolve(revision);
        coordination.avoid((address) => address === first);
        avoided.resolve(undefined);
      };
      coordination.watch({ key, startRevision: 2n }, { events, compacted: () => undefined });
    });
    expect(next).toBe(4n);
  });

  it('ends when its history is gone, and goes on when it was cancelled for another reason', async () => {
    let dials = 0;
    const address = await member({}, async (requests, responses) => {
      for await (const request of requests) {
        if (request.createRequest === null) continue;
        dials++;
        responses.send({ created: true, header: { revision: '20' } });
        responses.send(dials === 1 ? { canceled: true } : { canceled: true, compactRevision: '9' });
      }
    });
    const compacted = await new Promise<bigint>((resolve) => {
      client(address).watch({ key, startRevision: 2n }, { events: () => undefined, compacted: resolve });
    });
    expect([compacted, dials]).toEqual([9n, 2]);
  });

  it.each([
    ['right', 'PermissionDenied desc = etcdserver: permission denied', 'permission-denied', 2],
    ['wrong', 'Unauthenticated desc = etcdserver: invalid auth token', 'unauthenticated', 1],
  ])('reports a refusal after one login with the %s password', async (password, reason, kind, expectedDials) => {
    let dials = 0;
    const address = await member({}, async (requests, responses) => {
      for await (const { createRequest } of requests) {
        if (createRequest === null) continue;
        dials++;
        responses.send({ created: true, canceled: true, cancelReason: `rpc error: code = ${reason}` });
      }
    });
    const error = await new Promise<SynodError>((refused) => {
      const handler = { events: () => undefined, compacted: () => undefined, refused };
      clientWith({ user: 'ann', password }, address).watch({ key, startRevision: 2n }, handler);
    });
    expect([error.kind, dials]).toEqual([kind, expectedDials]);
  });

  it('shares its stream, survives the refusal of a neighbour, and joins fragments', async () => {
    let streams = 0;
    const address = await member({}, async (requests, responses) => {
      streams++;
      for await (const { createRequest } of requests) {
        if (createRequest?.key.toString() === 'secret') {
          responses.send({
            watchId: '-1',
            created: true,
            canceled: true,
            cancelReason: 'etcdserver: permission denied',
          });
          responses.send({ watchId: '4', fragment: true, events: [put(2)] });
          responses.send({ watchId: '4', events: [put(2), put(2)] });
        } else responses.send({ watchId: '4', created: true });
      }
    });
    const coordination = client(address);
    const outcomes = ['k', 'secret'].map(
      (name) =>
        new Promise((resolve) =>
          coordination.watch(
            { key: Buffer.from(name), startRevision: 2n },
            { events: ({ length }) => resolve(length), compacted: resolve, refused: ({ kind }) => resolve(kind) },
          ),
        ),
    );
    expect([await Promise.all(outcomes), streams]).toEqual([[3, 'permission-denied'], 1]);
  });

  it('counts progress, so that compaction does not overtake it', async () => {
    const starts: string[] = [];
    const address = await member({}, async (requests, responses) => {
      for await (const { createRequest } of requests) {
        starts.push(createRequest?.startRevision ?? '');
        responses.send({ created: true, header: { revision: '4' } });
        responses.send({ header: { revision: '30' } });
        return;
      }
    });
    const cancel = client(address).watch(
      { key, startRevision: 5n },
      { events: () => undefined, compacted: () => undefined },
    );
    while (starts.length < 2) await new Promise((resolve) => setImmediate(resolve));
    cancel();
    expect(starts).toEqual(['5', '31']);
  });
});

it('callers that report the same rejected token share one login', async () => {
  const coordination = clientWith({ user: 'ann', password: 'right' }, await member({}));
  expect(await Promise.all([coordination.renewToken(), coordination.renewToken()])).toEqual(['token-1', 'token-1']);
  expect(await coordination.renewToken('token-1')).toBe('token-2');
  expect(await coordination.renewToken('token-1')).toBe('token-2');
});

it('a wrong password and a rejected token are definite refusals', async () => {
  const address = await member(fails(status.UNAUTHENTICATED, 'a user is required'));
  for (const credentials of [{ user: 'ann', password: 'wrong' }, { token: 'expired' }]) {
    expect(await kindOf(clientWith(credentials, address).transaction(putOnce))).toBe('unauthenticated');
  }
});

it('a watch logs in when a member refuses its stream', async () => {
  let admit: (token: string) => void = () => undefined;
  const admitted = new Promise<string>((resolve) => (admit = resolve));
  const address = await member({}, (_requests, _responses, { token }) => {
    if (token === undefined) throw new StatusError(status.UNAUTHENTICATED, 'a user is required');
    return Promise.resolve(admit(token));
  });
  const handler = { events: () => undefined, compacted: () => undefined };
  clientWith({ user: 'ann', password: 'right' }, address).watch({ key, startRevision: 1n }, handler);
  expect(await admitted).toBe('token-1');
});

// Bug etcd#13156: clients of one busy follower lost their leases.
it('asks a second member for a renewal while the first is still awaited', async () => {
  let isAwaited = false;
  const busy = await member({}, undefined, async (requests) => {
    for await (const { ID } of requests) isAwaited = ID === '1';
    isAwaited = false;
  });
  const idle = await member({}, undefined, async (requests, responses) => {
    for await (const { ID } of requests) responses.send({ ID, TTL: isAwaited ? '5' : '0' });
  });
  expect(await client(busy, idle).keepLeaseAlive(1n)).toBe(5);
});

it('gives a read more time after a living member has missed the limit', async () => {
  const Range = jest.fn(() => sleep(2_600, {}));
  await client(await member({ Range }), await member({ Range }), await member({ Range })).range(key);
  expect(Range.mock.calls.length).toBeLessThanOrEqual(2);
});
