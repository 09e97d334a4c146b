import { openGuard } from '@synod/access';
import { formatAddress, GrpcChannels, GrpcServer, status, statusOf } from '@synod/rpc';
import { serviceDefinition, type txnV1 } from '@synod/messages';
import { ORACLE_NODES } from '@synod/routing/testing';
import { noProbes, silentLog, SynodError } from '@synod/runtime';
import type { TransactionClient } from '@synod/store-client';
import { MemoryCluster } from '@synod/store-client/testing';
import { CoordinatorNode } from './node';
import { coordinatorService } from './service';
import type { ThinTransactions } from './thin-transactions';

const NAME = 'txn-coordinator-1/'.padEnd(50, 'a');
const { Execute, Begin, Get, Put, Commit, Outcome } = serviceDefinition('synod.txn.v1.TransactionCoordinator');
const options = { deadlineMs: 10_000 };

/**
 * Starts a real gRPC server for the coordinator service on a free port.
 * @param thin stubs that answer the calls
 */
async function served(thin: Partial<ThinTransactions>, transactions?: Pick<TransactionClient, 'run' | 'read'>) {
  const server = new GrpcServer({ log: silentLog, fault: () => undefined });
  server.addService(
    'synod.txn.v1.TransactionCoordinator',
    coordinatorService({ thin, transactions } as CoordinatorNode, openGuard),
  );
  const channels = new GrpcChannels();
  const address = formatAddress(await server.listen('127.0.0.1:0'));
  const stop = async (): Promise<void> => {
    channels.close();
    await server.stop({ drainMs: 100 });
  };
  return { channels, address, stop };
}

it('speaks timestamps as strings, absent values as absent, and handles as txn_id@anchor', async () => {
  const txn = { id: 'ab'.repeat(16), anchor: 17 };
  const written: unknown[] = [];
  const { channels, address, stop } = await served({
    begin: async () => ({ name: NAME, readTs: 2n ** 60n }),
    get: async (_permit, _name, key) =>
      key.toString() === 'there' ? { key, value: Buffer.from([0, 255]), version: 1n } : undefined,
    put: (_permit, ...args) => void written.push(args),
    commit: async () => ({ commitTs: 2n ** 60n + 1n, txn }),
    outcome: async () => ({ outcome: { state: 'aborted', attempt: 1 }, conflict: false, reason: '' }),
  });
  try {
    const begun = await channels.callUnary(address, Begin, {}, options);
    expect(begun).toEqual({ transaction: NAME, readTs: '1152921504606846976' });
    const there = await channels.callUnary(address, Get, { transaction: NAME, key: Buffer.from('there') }, options);
    const absent = await channels.callUnary(address, Get, { transaction: NAME, key: Buffer.from('gone') }, options);
    expect([there.value, absent._value]).toEqual([Buffer.from([0, 255]), undefined]);
    await channels.callUnary(
      address,
      Put,
      { transaction: NAME, key: Buffer.from('k'), value: Buffer.from('v') },
      options,
    );
    expect(written).toEqual([[NAME, Buffer.from('k'), Buffer.from('v'), {}]]);
    const commit = await channels.callUnary(address, Commit, { transaction: NAME }, options);
    expect(commit).toEqual({ commitTs: '1152921504606846977', handle: `${'ab'.repeat(16)}@17` });
    const { record } = await channels.callUnary(address, Outcome, { handle: commit.handle }, options);
    expect(record).toMatchObject({ state: 'STATE_ABORTED', attempt: 1 });
  } finally {
    await stop();
  }
});

it.each([
  ['conflict', status.ABORTED],
  ['outcome-unknown', status.UNKNOWN],
  ['not-leader', status.FAILED_PRECONDITION],
  ['overloaded', status.RESOURCE_EXHAUSTED],
] as const)('answers %s with the status that the table says', async (kind, code) => {
  const { channels, address, stop } = await served({
    commit: () => Promise.reject(new SynodError(kind, 'because', { hint: '127.0.0.1:2701' })),
  });
  try {
    const call = channels.callUnary(address, Commit, { transaction: NAME }, options).catch((error: unknown) => error);
    const error = await call;
    expect(error).toMatchObject({ kind, details: { hint: '127.0.0.1:2701' } });
    expect(statusOf(error)?.code).toBe(code);
  } finally {
    await stop();
  }
});

it('Execute runs one branch over several shards, reads the past, and refuses the future', async () => {
  const cluster = new MemoryCluster();
  const { transactions, thin } = new CoordinatorNode({
    identity: { nodeId: 'c', incarnation: 'c', address: 'c:2700' },
    ports: { ...cluster.ports('c:2700'), probes: noProbes, coordination: cluster.coordination },
    guard: openGuard,
    oracle: ORACLE_NODES,
    fault: () => undefined,
  });
  const { channels, address, stop } = await served(
    { futureTimes: thin.futureTimes },
    {
      run: (...args) => cluster.time.until(transactions.run(...args)),
      read: (...args) => cluster.time.until(transactions.read(...args)),
    },
  );
  const execute = (request: txnV1.ExecuteRequest) => channels.callUnary(address, Execute, request, options);
  const [a, b, value] = [Buffer.from('a'), Buffer.from('b'), Buffer.alloc(0)];
  const claim = {
    conditions: [{ key: a, exists: false }],
    then: [a, b].map((key) => ({ put: { key, value } })),
    else: [{ get: b }],
  };
  try {
    const { succeeded, ts: readTs } = await execute(claim);
    expect(succeeded).toBe(true);
    expect(await execute(claim)).toMatchObject({ succeeded: false, values: [{ value }] });
    const release = { conditions: [{ key: a, equals: value }], then: [{ delete: b }, { get: b }] };
    expect((await execute(release)).values).toEqual([{}]);
    expect(await execute({ then: [{ get: b }], readTs })).toMatchObject({ values: [{ value }], ts: readTs });
    await expect(execute({ ...release, readTs })).rejects.toThrow('cannot write');
    await expect(execute({ readTs: '999999' })).rejects.toThrow('the oracle has only reached');
    await expect(execute({ else: [{}] })).rejects.toThrow('else[0] needs one of');
    await expect(execute({ else: [{ get: Buffer.alloc(1_025) }] })).rejects.toThrow(
      'else[0].get has 1025 bytes: keys are 1 to 1024',
    );
  } finally {
    await stop();
  }
});
