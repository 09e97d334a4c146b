import { valueBytes } from '@synod/paxos';
import type { Connection, ConnectionHandler, Transport } from '@synod/runtime';
import type { NodePorts } from '@synod/simulation';
import { WordCluster } from '../testing/word-cluster';
import type { PeerProtocol } from './peer-link';
import type { PeerMessage } from './peer-messages';

const VALUE_BYTES = 1 << 20;
/** Speed of a connection. One value takes two election timeouts. */
const US_PER_BYTE = 2;

type Handler = ConnectionHandler<PeerMessage>;

/** Cluster whose connections deliver entries slowly, and in order. Node n1 leads groups 0 and 3. */
class SlowLinks {
  readonly cluster: WordCluster;
  entryBytes = 0;
  expressDials = 0;
  /** Method whose connections lose all messages, without closing. */
  stuck: 'Exchange' | 'Express' | undefined;

  constructor() {
    this.cluster = new WordCluster(1, { transportOf: (ports, name) => this.transportOf(ports, name) });
  }

  async start(): Promise<this> {
    await this.cluster.awaitLeaders();
    await this.pass(1e6);
    expect([0, 3].map((group) => this.cluster.leaderOf(group)?.status().leader)).toEqual(['n1', 'n1']);
    return this;
  }

  pass(us: number): Promise<unknown> {
    return this.cluster.world.run(() => false, us);
  }

  async propose(bytes = VALUE_BYTES): Promise<string> {
    return (await this.cluster.leaderOf(0)!.propose(Buffer.alloc(bytes, 'v'))).kind;
  }

  private transportOf({ transport, timers }: NodePorts, name: string): Transport {
    const slowed = (protocol: PeerProtocol, handler: Handler): Handler => {
      const queue: PeerMessage[] = [];
      let touchesLeader = name === 'n1';
      const deliverFirst = (): void => {
        const [first] = queue;
        if (first === undefined) return;
        const bytes = first.kind === 'group' && first.message.kind === 'accept' ? valueBytes(first.message.value) : 0;
        this.entryBytes += bytes;
        timers.after(bytes * US_PER_BYTE, () => {
          queue.shift();
          if (!(touchesLeader && protocol.name.endsWith(`/${this.stuck}`))) handler.receive(first);
          deliverFirst();
        });
      };
      const receive = (message: PeerMessage): void => {
        touchesLeader ||= message.kind === 'hello' && message.nodeId === 'n1';
        if (queue.push(message) === 1) deliverFirst();
      };
      return { ...handler, receive };
    };
    return {
      connect: (protocol: PeerProtocol, address: string, handler: Handler) => {
        if (protocol.name.endsWith('/Express')) this.expressDials++;
        return transport.connect(protocol, address, slowed(protocol, handler));
      },
      serve: (protocol: PeerProtocol, accept: (connection: Connection<PeerMessage>) => Handler) =>
        transport.serve(protocol, (connection) => slowed(protocol, accept(connection))),
    } as unknown as Transport;
  }
}

// Invariant `heartbeats-pass-entries`.
it('a leader stays while its entries travel for longer than an election timeout, and sends each once', async () => {
  const links = await new SlowLinks().start();
  for (let count = 0; count < 3; count++) expect(await links.cluster.settle(links.propose())).toBe('applied');
  await links.pass(10e6);
  expect(Math.round(links.entryBytes / VALUE_BYTES)).toBe(3 * 2);
  expect(links.expressDials).toBe(2);
});

it('a read passes the entries of other groups in both directions', async () => {
  const links = await new SlowLinks().start();
  const { cluster } = links;
  let written = 0;
  for (const group of [0, 1, 2])
    void cluster
      .leaderOf(group)!
      .propose(Buffer.alloc(VALUE_BYTES, 'v'))
      .then(() => written++);
  await links.pass(100_000);
  expect(await cluster.settle(cluster.leaderOf(3)!.readBarrier())).toMatchObject({ kind: 'ready' });
  expect(written).toBe(0);
});

it('a leader whose main connections are stuck is replaced, although its express connections work', async () => {
  const links = await new SlowLinks().start();
  links.stuck = 'Exchange';
  void links.propose();
  await links.pass(7e6);
  expect(links.expressDials).toBe(2);
  for (const group of links.cluster.nodes[1]!.host!.groups) expect(group.status().leader).toMatch(/n[23]/);
});

it('a read succeeds under load although the express connections have failed silently', async () => {
  const links = await new SlowLinks().start();
  const { cluster } = links;
  await cluster.settle(links.propose());
  links.stuck = 'Express';
  const read = cluster.leaderOf(3)!.readBarrier();
  for (let count = 0; count < 4; count++) expect(await cluster.settle(links.propose(VALUE_BYTES / 4))).toBe('applied');
  expect(await cluster.settle(read)).toMatchObject({ kind: 'ready' });
});

it('a node opens no express connection for small entries', async () => {
  const links = await new SlowLinks().start();
  for (let count = 0; count < 3; count++) expect(await links.cluster.settle(links.propose(1_000))).toBe('applied');
  expect(links.expressDials).toBe(0);
});
