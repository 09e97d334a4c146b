import { type Caller, type Connection, type ConnectionHandler, silentLog, type Transport } from '@synod/runtime';
import { PeerLinks, type Peer } from './peer-link';
import { peerProtocol } from './peer-codec';
import type { PeerMessage, PeerRelease } from './peer-messages';

const HELLO = { kind: 'hello', clusterId: 'c', nodeId: 'n2', incarnation: 'd2', speaks: 3, understands: 1 } as const;

type Accept = (connection: Connection<PeerMessage>) => ConnectionHandler<PeerMessage>;

/** Returns a test node that accepts connections from other nodes. */
function servingNode(release?: PeerRelease): {
  deliver(message: PeerMessage, caller?: Caller, method?: string): void;
  readonly links: PeerLinks;
  readonly connected: Peer[];
  readonly log: string[];
  closed: number;
} {
  const seen = { connected: [] as Peer[], log: [] as string[], closed: 0 };
  const served = new Map<string, Accept>();
  const transport = {
    connect: () => undefined,
    serve: ({ name }: { name: string }, accept: Accept) => served.set(name, accept),
  };
  const links = new PeerLinks(
    { clusterId: 'c', nodeId: 'n1', incarnation: 'd1' },
    peerProtocol(),
    {
      transport: transport as unknown as Transport,
      clock: { monotonicUs: () => 0, wallMs: () => 0 },
      timers: { after: () => () => undefined },
      random: { below: () => 0, bytes: (size) => Buffer.alloc(size) },
      log: { ...silentLog, warn: (text) => seen.log.push(text) },
    },
    { connected: (peer) => seen.connected.push(peer), received: () => undefined, processEnded: () => undefined },
    release,
  );
  const deliver = (message: PeerMessage, caller?: Caller, method = 'Exchange'): void =>
    served.get(`/synod.peer.v1.Peer/${method}`)!({ caller, send: () => true, close: () => seen.closed++ }).receive(
      message,
    );
  return Object.assign(seen, { deliver, links });
}

it('a node accepts a peer of its cluster', () => {
  const node = servingNode();
  node.deliver(HELLO);
  expect(node.connected).toEqual([{ nodeId: 'n2', incarnation: 'd2' }]);
  // A newer release may connect if it still understands this release.
  node.deliver({ ...HELLO, speaks: 9 });
  expect([node.connected.length, node.log, node.closed]).toEqual([2, [], 1]); // The new connection replaces the old one.
});

// Invariant `members-understand-each-other`: two members exchange values only if each member can read the values of the other member.
it.each([
  ['another cluster', { clusterId: 'd' }, 'rejecting a peer with another cluster id'],
  ['a release before 0.5.0', { speaks: 2 }, 'stop all nodes and applications, install this release'],
  [
    'a release that does not understand this one',
    { speaks: 9, understands: 9 },
    'not talking to a member of a newer release',
  ],
])('a node rejects a member of %s, and logs the reason once', (_, others, reason) => {
  const node = servingNode();
  for (let attempt = 0; attempt < 3; attempt++) node.deliver({ ...HELLO, ...others });
  expect([node.connected, node.closed]).toEqual([[], 3]);
  expect(node.log).toEqual([expect.stringContaining(reason)]);
  node.deliver(HELLO);
  expect(node.connected).toHaveLength(1);
});

it('a service can demand a newer protocol version than the default', () => {
  const node = servingNode({ speaks: 4, understands: 4 });
  node.deliver(HELLO);
  expect(node.connected).toEqual([]);
  node.deliver({ ...HELLO, speaks: 4, understands: 3 });
  expect(node.connected).toHaveLength(1);
});

// Invariant `peer-is-certified`.
it('a peer cannot take over the connection of another peer', () => {
  const node = servingNode();
  const certified = (nodeId: string): Caller => ({ peer: 'host:1', node: { role: 'storage-shard', nodeId } });
  node.deliver(HELLO, certified('n2'));
  node.deliver({ ...HELLO, incarnation: 'd3' }, certified('n3'));
  expect([node.connected.length, node.closed, node.links.peer('n2')?.incarnation]).toEqual([1, 1, 'd2']);
  expect(node.log).toEqual(['rejecting a peer whose certificate names another node']);
});

it.each<[string, PeerMessage, string]>([
  ['another cluster', { ...HELLO, clusterId: 'd' }, 'n2'],
  ['another data folder', { ...HELLO, incarnation: 'd9' }, 'n2'],
  ['a node without a main connection', { ...HELLO, nodeId: 'n3' }, 'n3'],
  ['a node whose certificate names another node', HELLO, 'n3'],
  ['a node that sends no hello', { kind: 'heartbeat', ledVersion: 1 }, 'n2'],
])('a node closes the express connection of %s', (_, message, nodeId) => {
  const node = servingNode();
  node.deliver(HELLO);
  node.deliver(HELLO, undefined, 'Express');
  expect(node.closed).toBe(0);
  node.deliver(message, { peer: 'host:1', node: { role: 'storage-shard', nodeId } }, 'Express');
  expect(node.closed).toBe(1);
});
