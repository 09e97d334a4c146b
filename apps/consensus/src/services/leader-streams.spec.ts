import { PassThrough } from 'node:stream';
import type { CallContext, StatusError } from '@synod/rpc';
import { systemClock } from '@synod/runtime';
import type { ConsensusNode } from '../node';
import { ClusterBench } from '../testing/cluster-bench';
import { leaseService } from './lease';
import { electionService } from './locks/election';
import { ServedMember } from './member';
import { BidAdmission } from './locks/bid-admission';
import { watchService } from './watch';

/** Election timeout of the simulated members. */
const ELECTION_US = 1_000_000;
const NO_LEADER = 'etcdserver: no leader';

type Open = (member: ServedMember, context: CallContext) => Promise<unknown>;

const silence = (): PassThrough => new PassThrough({ objectMode: true });
const bids = new BidAdmission(systemClock);
const responses = { send: () => true, drained: () => Promise.resolve() };

const STREAMS: Readonly<Record<string, Open>> = {
  Watch: (member, context) => watchService(member).Watch!(silence(), responses, context),
  LeaseKeepAlive: (member, context) => leaseService(member, bids).LeaseKeepAlive!(silence(), responses, context),
  Observe: (member, context) => {
    const leaders = electionService(member, bids).Observe!({ name: Buffer.from('e') }, context);
    return leaders[Symbol.asyncIterator]().next();
  },
};

describe.each(Object.entries(STREAMS))('%s with a required leader', (_, open) => {
  let cluster: ClusterBench;

  beforeEach(() => void (cluster = new ClusterBench(['n1', 'n2', 'n3'])));

  /** Opens the stream at the follower `n1`. The result gets the text of the error that ends the stream. */
  async function opened(): Promise<{ ended?: string }> {
    const node = {
      host: cluster.host,
      cluster: { clusterId: 'c' },
      ports: { clock: cluster.time, timers: cluster.time },
    };
    const metadata = (key: string) => (key === 'hasleader' ? 'true' : undefined);
    const context = { signal: new AbortController().signal, metadata } as unknown as CallContext;
    const stream: { ended?: string } = {};
    open(new ServedMember(node as unknown as ConsensusNode), context).then(
      () => (stream.ended = 'OK'),
      (error: StatusError) => (stream.ended = error.details ?? String(error)),
    );
    await cluster.time.settle();
    return stream;
  }

  async function loseLeaderFor(us: number): Promise<void> {
    await cluster.lead('n2');
    await cluster.time.advance(5 * ELECTION_US);
    await cluster.lead(undefined);
    await cluster.time.advance(us);
  }

  it('begins during an election, and stays open under the next leader', async () => {
    await loseLeaderFor(ELECTION_US - 1);
    const stream = await opened();
    await cluster.lead('n3');
    await cluster.time.advance(10 * ELECTION_US);
    expect(stream).toEqual({});
  });

  it('is refused after an election timeout without a leader, and each loss counts anew', async () => {
    await loseLeaderFor(ELECTION_US);
    expect(await opened()).toEqual({ ended: NO_LEADER });
    await loseLeaderFor(0);
    expect(await opened()).toEqual({});
  });

  it('ends if it began during an election that finds no leader', async () => {
    await loseLeaderFor(0);
    const stream = await opened();
    await cluster.time.advance(2 * ELECTION_US);
    expect(stream).toEqual({});
    await cluster.time.advance(ELECTION_US);
    expect(stream).toEqual({ ended: NO_LEADER });
  });

  it('begins at a member that has just started, and is refused if that member finds no leader', async () => {
    expect(await opened()).toEqual({});
    await cluster.time.advance(ELECTION_US);
    expect(await opened()).toEqual({ ended: NO_LEADER });
  });
});
