import { type Connection, type ConnectionHandler, silentLog, type Transport } from '@synod/runtime';
import { Bootstrap, type BootstrapOptions } from './bootstrap';
import type { BootstrapReport } from './bootstrap-protocol';

it('a node can ask to join only under the name in its certificate', async () => {
  let accept!: (connection: Connection<BootstrapReport>) => ConnectionHandler<BootstrapReport>;
  const self = { nodeId: 'n1', incarnation: 'd1', address: 'n1:1' };
  const bootstrap = new Bootstrap({
    ...self,
    initialMembers: [self],
    store: { read: async () => undefined, write: async () => undefined },
    ports: {
      transport: { serve: (_: unknown, handler: typeof accept) => (accept = handler) } as unknown as Transport,
      timers: { after: () => () => undefined },
      random: { below: () => 0, bytes: (size) => Buffer.alloc(size) },
      log: silentLog,
    },
  });
  await bootstrap.establish();
  const asked: string[] = [];
  bootstrap.admit = ({ nodeId }) => new Promise(() => asked.push(nodeId));
  const caller = { peer: 'n2:9', node: { role: 'consensus', nodeId: 'n2' } } as const;
  for (const nodeId of ['n3', 'n2']) {
    const report = { nodeId, incarnation: 'new', token: '', record: undefined, joinsAt: `${nodeId}:1` };
    accept({ caller, send: () => true, close: () => undefined }).receive(report);
  }
  expect(asked).toEqual(['n2']);
});

it('a member does not start on another data folder than the bootstrap record names', async () => {
  const self = { nodeId: 'n1', incarnation: 'd1', address: 'n1:1' };
  const record = { clusterId: 'c1', members: [{ ...self, replicaId: 1 }] };
  const bootstrap = new Bootstrap({
    ...self,
    incarnation: 'd2',
    initialMembers: [self],
    store: { read: async () => record, write: async () => undefined },
    ports: {} as BootstrapOptions['ports'],
  });
  await expect(bootstrap.establish()).rejects.toThrow('the data folder of n1 is foreign');
});
