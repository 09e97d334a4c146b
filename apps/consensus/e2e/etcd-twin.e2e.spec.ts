import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { EtcdCoordination } from '@synod/metadata';
import { eventually, succeeds, whereInstalled } from '@synod/harness';
import { GrpcChannels, statusOf } from '@synod/rpc';
import { systemClock, systemRandom, systemTimers } from '@synod/runtime';
import * as fc from 'fast-check';
import { EtcdTwin } from './etcd-twin';
import { calls, type Call } from './random-requests';
import { TestCluster } from './test-cluster';

/** Seed of the random calls. The default is fixed, so that every run makes the same calls. `SYNOD_TWIN_SEED` selects another seed. */
const SEED = Number(process.env['SYNOD_TWIN_SEED'] ?? 1);
const CALLS = Number(process.env['SYNOD_TWIN_CALLS'] ?? 1_500);

const KV = serviceDefinition('etcdserverpb.KV');
const LEASE = serviceDefinition('etcdserverpb.Lease');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');
const channels = new GrpcChannels();
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start(1);
});

afterAll(async () => {
  channels.close();
  await cluster.destroy();
});

/**
 * Sends a request to the server at `address`.
 * @returns the response with member ids removed, or the error's status and text
 */
function answer(address: string, call: Call, revision: number): Promise<unknown> {
  return answered(ask(address, call, revision));
}

async function answered(call: Promise<object>): Promise<unknown> {
  try {
    return comparable(await call);
  } catch (error) {
    const status = statusOf(error);
    if (status === undefined) throw error;
    return `${status.code} ${status.details}`;
  }
}

function ask(address: string, call: Call, revision: number): Promise<object> {
  const options = { deadlineMs: 10_000 };
  switch (call.kind) {
    case 'range': {
      const revisionField = call.back === undefined ? {} : { revision: revision - call.back };
      return channels.callUnary(address, KV.Range, { ...call.request, ...revisionField }, options);
    }
    case 'put':
      return channels.callUnary(address, KV.Put, call.request, options);
    case 'delete':
      return channels.callUnary(address, KV.DeleteRange, call.request, options);
    case 'txn':
      return channels.callUnary(address, KV.Txn, call.request, options);
    case 'compact':
      return channels.callUnary(address, KV.Compact, { revision: revision - call.back, physical: true }, options);
    case 'grant':
      return channels.callUnary(address, LEASE.LeaseGrant, call.request, options);
    case 'revoke':
      return channels.callUnary(address, LEASE.LeaseRevoke, call.request, options);
    case 'leases':
      return channels.callUnary(address, LEASE.LeaseLeases, {}, options);
  }
}

function comparable(response: object): unknown {
  return JSON.parse(
    JSON.stringify(response, (name, field: unknown) => {
      if (name === 'header') return { revision: (field as { revision?: string } | null)?.revision };
      // Sort the leases, because etcd returns them in any order.
      if (name === 'leases') return (field as { ID: string }[]).map(({ ID }) => ID).sort();
      return field;
    }),
  );
}

/** Returns the revision in an answer, or undefined if the answer is an error. */
function revisionIn(answer: unknown): number | undefined {
  const revision = (answer as { header?: { revision?: string } }).header?.revision;
  return revision === undefined ? undefined : Number(revision);
}

async function revisionOf(address: string): Promise<number> {
  const { header } = await channels.callUnary(address, KV.Range, { key: Buffer.from('x') }, { deadlineMs: 10_000 });
  return Number(header?.revision);
}

/** Checks that two servers are at the same revision, and returns that revision. */
async function commonRevision(a: string, b: string): Promise<number> {
  const revision = await revisionOf(a);
  expect(await revisionOf(b)).toBe(revision);
  return revision;
}

/** Exercises every coordination store operation that Synod's services use. */
async function useCoordination(address: string): Promise<void> {
  const ports = { channels, clock: systemClock, timers: systemTimers, random: systemRandom };
  const coordination = new EtcdCoordination(ports, { endpoints: [address], identity: 'service' });
  const key = Buffer.from('\0synod/test');
  const lease = await coordination.grantLease(60);
  const create = {
    compare: [{ key, target: 'create-revision' as const, equals: 0n }],
    success: [{ kind: 'put' as const, key, value: Buffer.from('1'), lease }],
    failure: [{ kind: 'range' as const, key }],
  };
  const created = await coordination.transaction(create);
  expect(created).toMatchObject({ succeeded: true, ranges: [[]] });
  expect(await coordination.transaction(create)).toMatchObject({
    succeeded: false,
    ranges: [[{ key, value: Buffer.from('1'), version: 1n, lease, createRevision: created.revision }]],
  });
  expect((await coordination.range(key)).entries).toHaveLength(1);
  expect(await coordination.keepLeaseAlive(lease)).toBe(60);
  const seen = new Promise<string[]>((resolve) => {
    const types: string[] = [];
    const cancel = coordination.watch(
      { key, startRevision: created.revision },
      {
        events: (events) => {
          types.push(...events.map(({ type, entry }) => `${type} ${entry.value.toString()}`));
          if (types.length < 2) return;
          cancel();
          resolve(types);
        },
        compacted: () => undefined,
      },
    );
  });
  await coordination.revokeLease(lease);
  expect(await seen).toEqual(['put 1', 'delete ']);
  expect(await coordination.keepLeaseAlive(lease)).toBe(0);
  await expect(coordination.transaction(create)).rejects.toMatchObject({ kind: 'not-found' });
  coordination.close();
}

it('services can use consensus through the etcd API', () => useCoordination(cluster.endpoints[0] ?? ''));

function difference(call: Call, mine: unknown, its: unknown): string {
  const text = (value: unknown): string =>
    JSON.stringify(value, (_name, field: unknown) => {
      const bytes = field as { readonly type?: unknown; readonly data?: number[] } | null;
      return bytes?.type === 'Buffer' ? Buffer.from(bytes.data ?? []).toString('latin1') : field;
    });
  return `call ${text(call)}\n  consensus: ${text(mine)}\n  etcd:      ${text(its)}`;
}

whereInstalled('etcd', 'consensus beside etcd, call by call', () => {
  let twin: EtcdTwin;
  beforeAll(async () => {
    twin = await EtcdTwin.start();
    await eventually('etcd to answer', () => succeeds(revisionOf(twin.address)));
  });
  afterAll(() => twin.destroy());

  it('services can use etcd in place of consensus', async () => {
    const other = await EtcdTwin.start();
    try {
      await eventually('etcd to answer', () => succeeds(revisionOf(other.address)));
      await useCoordination(other.address);
    } finally {
      await other.destroy();
    }
  });

  it('alarms, and the errors that they cause, equal those of etcd', async () => {
    const both = [cluster.endpoints[0] ?? '', twin.address];
    const revision = await commonRevision(both[0] ?? '', twin.address);
    const key = Buffer.from('alarmed');
    const put = { requestPut: { key } };
    const calls = (address: string): (() => Promise<object>)[] => {
      const on =
        <Request extends MessageShape, Response extends MessageShape>(
          method: MethodDefinition<Request, Response>,
          request: Request['input'],
        ) =>
        async (): Promise<object> =>
          (await channels.callUnary(address, method, request, { deadlineMs: 10_000 })) as object;
      // In etcd 3.4, the headers of these answers contain no revision.
      const alarm =
        (action: 'GET' | 'ACTIVATE' | 'DEACTIVATE', type: 'NONE' | 'NOSPACE' | 'CORRUPT', member = 7) =>
        async (): Promise<object> => {
          const request = { action, alarm: type, memberID: member };
          const { alarms } = await channels.callUnary(address, MAINTENANCE.Alarm, request, { deadlineMs: 10_000 });
          return { alarms };
        };
      const writes = [
        on(KV.Put, { key }),
        on(KV.Put, { key, lease: 99 }),
        on(KV.Txn, { success: [put] }),
        on(KV.Txn, { failure: [put] }),
        on(KV.Txn, { success: [{ requestRange: { key } }] }),
        on(KV.Txn, { success: [{ requestDeleteRange: { key: Buffer.from('none') } }] }),
        on(KV.Range, { key }),
        on(KV.DeleteRange, { key }),
        on(LEASE.LeaseGrant, { ID: 7_001, TTL: 60 }),
        on(LEASE.LeaseRevoke, { ID: 7_001 }),
        on(KV.Compact, { revision: revision + 1 }),
        async () => ({
          errors: (await channels.callUnary(address, MAINTENANCE.Status, {}, { deadlineMs: 10_000 })).errors,
        }),
      ];
      return [
        on(KV.Put, { key }),
        alarm('GET', 'NONE'),
        alarm('ACTIVATE', 'NOSPACE'),
        alarm('ACTIVATE', 'NOSPACE'),
        ...writes,
        alarm('GET', 'CORRUPT'),
        alarm('GET', 'NOSPACE', 8),
        alarm('DEACTIVATE', 'NOSPACE', 9),
        alarm('DEACTIVATE', 'NONE', 0),
        alarm('DEACTIVATE', 'NOSPACE'),
        on(LEASE.LeaseGrant, { ID: 7_001, TTL: 60 }),
        alarm('ACTIVATE', 'CORRUPT', 0),
        ...writes,
        alarm('DEACTIVATE', 'CORRUPT', 0),
        ...writes,
        alarm('GET', 'NONE'),
        on(MAINTENANCE.HashKV, { revision: 99_999_999 }),
        on(MAINTENANCE.HashKV, { revision: 1 }),
      ];
    };
    const answers = async (address: string): Promise<unknown[]> => {
      const answers: unknown[] = [];
      for (const call of calls(address)) answers.push(await answered(call()));
      return answers;
    };
    const [mine, its] = await Promise.all(both.map(answers));
    expect(mine).toEqual(its);
  });

  it('every call gets the same answer as from etcd, with errors and revisions', async () => {
    const [ours, theirs] = [cluster.endpoints[0] ?? '', twin.address];
    let revision = await commonRevision(ours, theirs);
    let answered = 0;
    let errors = 0;
    for (const call of await fc.sample(calls, { numRuns: CALLS, seed: SEED })) {
      const [mine, its] = await Promise.all([answer(ours, call, revision), answer(theirs, call, revision)]);
      if (JSON.stringify(mine) !== JSON.stringify(its)) throw new Error(difference(call, mine, its));
      if (typeof mine === 'string') errors++;
      else answered++;
      revision = revisionIn(mine) ?? revision;
    }
    expect(answered).toBeGreaterThan(CALLS / 4);
    expect(errors).toBeGreaterThan(CALLS / 20);
  });
});
