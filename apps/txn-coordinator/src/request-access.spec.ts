import { Permit, type Right, Rights } from '@synod/access';
import { guardOf, tenant } from '@synod/access/testing';
import { serviceDefinition, type txnV1 } from '@synod/messages';
import { ORACLE_NODES } from '@synod/routing/testing';
import type { CallContext } from '@synod/rpc';
import { noProbes } from '@synod/runtime';
import { formatHandle } from '@synod/store-client';
import { MemoryCluster } from '@synod/store-client/testing';
import { CoordinatorNode } from './node';
import { coordinatorService } from './service';

const DENIED = { kind: 'permission-denied' };
const ada = new Permit(tenant('ada'), () => undefined);
const bob = new Permit(tenant('bob'), () => undefined);
const permitWith = (name: string, right: Right) =>
  new Permit({ kind: 'user', name, rights: new Rights([right]) }, () => undefined);
const [key, readOnly, writeOnly, value] = [
  Buffer.from('rw/k'),
  Buffer.from('r/k'),
  Buffer.from('w/k'),
  Buffer.from('v'),
];

async function begun() {
  const cluster = new MemoryCluster();
  const guard = guardOf(tenant('ada'));
  const node = new CoordinatorNode({
    identity: { nodeId: 'c', incarnation: 'c', address: 'c:2700' },
    ports: { ...cluster.ports('c:2700'), probes: noProbes, coordination: cluster.coordination },
    guard,
    oracle: ORACLE_NODES,
    options: { sessionsMax: 2 },
    fault: () => undefined,
  });
  const until = <T>(answer: T | Promise<T>): Promise<T> => cluster.time.until(Promise.resolve(answer));
  const { name } = await until(node.thin.begin(ada));
  node.thin.put(ada, name, key, value);
  return { until, name, node, thin: node.thin, service: coordinatorService(node, guard) };
}

it('a thin transaction checks the key of each call', async () => {
  const { thin, name } = await begun();
  expect(() => thin.get(ada, name, writeOnly)).toThrow('may not read');
  expect(() => thin.put(ada, name, readOnly, value)).toThrow('may not write');
  expect(() => thin.delete(ada, name, readOnly)).toThrow('may not write');
});

it('a thin transaction does not exist for another user', async () => {
  const { thin, name, until } = await begun();
  expect(() => thin.get(bob, name, key)).toThrow('is not open here');
  expect(() => thin.put(bob, name, key, value)).toThrow('is not open here');
  expect(() => thin.commit(bob, name)).toThrow('is not open here');
  thin.rollback(bob, name);
  expect(await until(thin.get(ada, name, key))).toMatchObject({ value });
});

it('a thin commit needs the rights of the present', async () => {
  const { thin, name, until } = await begun();
  const demoted = permitWith('ada', { kind: 'store', prefix: key, use: 'read' });
  await expect(until(thin.commit(demoted, name))).rejects.toMatchObject(DENIED);
});

it('one user cannot take all places for thin transactions', async () => {
  const { thin, until } = await begun();
  await expect(until(thin.begin(ada))).rejects.toMatchObject({ kind: 'overloaded' });
  await expect(until(thin.begin(bob))).resolves.toHaveProperty('name');
});

it('only the owner and operators learn an outcome', async () => {
  const { thin, name, until } = await begun();
  const handle = formatHandle((await until(thin.commit(ada, name))).txn!);
  expect(() => thin.outcome(bob, handle, 1)).toThrow('transaction of another user');
  for (const permit of [ada, permitWith('olga', { kind: 'operate' })])
    expect((await until(thin.outcome(permit, handle, 1))).outcome.state).toBe('committed');
});

it('Execute checks the conditions and both branches, and its transaction belongs to the caller', async () => {
  const { service, until, node } = await begun();
  const { requestSerialize, requestDeserialize } = serviceDefinition('synod.txn.v1.TransactionCoordinator').Execute;
  const context = {
    peer: 'a:1',
    token: 'ada',
    remainingMs: 5_000,
    metadata: () => undefined,
  } as unknown as CallContext;
  const execute = (request: txnV1.ExecuteRequest) =>
    until(service.Execute!(requestDeserialize(requestSerialize(request)), context));
  const forbidden: txnV1.ExecuteRequest[] = [
    { conditions: [{ key: writeOnly, exists: true }] },
    { then: [{ get: writeOnly }], readTs: '1' },
    { then: [{ put: { key: readOnly, value } }] },
    { else: [{ delete: readOnly }] },
  ];
  for (const request of forbidden) await expect(execute(request)).rejects.toMatchObject(DENIED);
  const run = jest.spyOn(node.transactions, 'run');
  await execute({ then: [{ get: readOnly }, { put: { key: writeOnly, value } }] });
  const { txn } = await (run.mock.results[0]!.value as ReturnType<typeof node.transactions.run>);
  expect(() => ada.checkOwnTxn(txn!)).not.toThrow();
});

it('a repeated thin commit returns its result after the user has lost all rights', async () => {
  const { thin, name, until, node } = await begun();
  const { commitTs } = await until(thin.commit(ada, name));
  const { Commit } = coordinatorService(node, guardOf({ ...tenant('ada'), rights: new Rights([]) }));
  const repeat = Commit!({ transaction: name }, { peer: 'a:1', token: 'ada' } as CallContext);
  expect(await until(repeat)).toMatchObject({ commitTs: String(commitTs) });
});
