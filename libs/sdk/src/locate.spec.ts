import { messageCodec, Namespace, NAMESPACE_HEADER, type storeV1 } from '@synod/messages';
import { nodeCodec, nodeKey, type NodeRegistration } from '@synod/metadata';
import { MemoryCoordination } from '@synod/metadata/testing';
import { SynodError } from '@synod/runtime';
import type { Client } from './client';
import { locate, type Location } from './locate';
import type { NodeClient } from './node-client';

const ANSWER = messageCodec('synod.store.v1.LocateResponse');
const RING = ['s1', 's2', 's3', 's4'].map((node, at) => ({ node, position: 10 * (at + 1) }));

/** Locates a key in a cluster with one coordinator for each answer. Returns the location, and the headers of each call. */
async function locateWith(
  answers: readonly (storeV1.LocateResponse | SynodError)[],
): Promise<Location & { headers: object[] }> {
  const etcd = new MemoryCoordination();
  const success = answers.map((_, at) => {
    const node = { service: 'txn-coordinator', nodeId: `t${at}`, incarnation: 'i', address: `t${at}:1` } as const;
    return { kind: 'put', key: nodeKey(node.service, node.nodeId), value: nodeCodec.encode(node) } as const;
  });
  await etcd.transaction({ compare: [], success, failure: [] });
  const headers: object[] = [];
  const call = ({ nodeId }: NodeRegistration, _: unknown, __: unknown, sent: object) => {
    headers.push(sent);
    const answer = answers[Number(nodeId.slice(1))] ?? {};
    return answer instanceof SynodError
      ? Promise.reject(answer)
      : Promise.resolve(ANSWER.decode(ANSWER.encode(answer)));
  };
  const client = { etcd, namespace: Namespace.of('shop') } as unknown as Client;
  return { ...(await locate(client, { call } as unknown as NodeClient, { key: 'a' })), headers };
}

it('a location lists the nodes of the ring with their roles, and then the replicas that have left the ring', async () => {
  const answer = { ring: RING, replicas: ['s1', 's2', 'old'], leader: 's2', learners: ['s3'], down: ['old'] };
  expect(await locateWith([{ ...answer, moves: [{ from: 'old', to: 's3' }, { to: 's4' }] }])).toMatchObject({
    nodes: [
      { node: 's1', position: 10, role: 'follower', down: false },
      { node: 's2', position: 20, role: 'leader', down: false },
      { node: 's3', position: 30, role: 'learner', down: false },
      { node: 's4', position: 40, role: null, down: false },
      { node: 'old', position: null, role: 'follower', down: true },
    ],
    followsRing: false,
    moves: [
      { from: 'old', to: 's3' },
      { from: null, to: 's4' },
    ],
  });
});

it('without a known leader, no replica is called a follower', async () => {
  const { nodes, leader, followsRing } = await locateWith([{ ring: RING, replicas: ['s2', 's1'] }]);
  expect([nodes.map(({ role }) => role), leader, followsRing]).toEqual([['voter', 'voter', null, null], null, true]);
});

it('the next coordinator is asked in the same namespace after a failure, but not after a refusal', async () => {
  const header = { [NAMESPACE_HEADER]: 'shop' };
  const down = new SynodError('unavailable', 'no connection');
  expect(await locateWith([down, { shard: 3 }])).toMatchObject({ shard: 3, headers: [header, header] });
  const denied = new SynodError('permission-denied', 'no right');
  await expect(locateWith([denied, { shard: 3 }])).rejects.toMatchObject({ kind: 'permission-denied' });
  await expect(locateWith([down])).rejects.toBe(down);
  await expect(locateWith([])).rejects.toThrow('no transaction coordinator runs');
});
