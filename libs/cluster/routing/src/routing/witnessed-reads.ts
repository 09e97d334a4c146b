import { confirms, type StorageRequest, type StorageResponse, type Testimony } from '@synod/messages';
import { type ErrorResponse, SynodError, type Traced, type Tracer } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { Routing } from './routing';

export type ReadRequest = StorageRequest & { readonly kind: 'get' | 'read' };
type Answer = Exclude<StorageResponse, ErrorResponse>;

/** Number of voters with which the leader and any one follower form a quorum. */
const VOTERS = 3;

interface Read extends Traced {
  readonly request: ReadRequest;
  readonly send: (request: ReadRequest) => Promise<Answer>;
  readonly resolve: (answer: Promise<Answer>) => void;
}

/**
 * Confirms the leaders of reads that go to several nodes at once. Each node then testifies for the shards that another one leads, so no
 * leader has to ask its followers, and the reads take one round trip.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", §6.4 (ReadIndex). Differs from the thesis: the reader collects the quorum.
 *
 * Invariant `witness-follows-the-read`: a witness is asked after the read began. If neither it nor the leader has promised a higher
 * ballot, no other leader had been elected at that time. No clock takes part.
 */
export class WitnessedReads {
  private gathered: Read[] = [];

  constructor(
    private readonly routing: Pick<Routing, 'shard'>,
    /** Sends a `witness` request to one node, once and with a short time limit. */
    private readonly ask: (address: string, request: StorageRequest) => Promise<Answer>,
    private readonly tracer?: Tracer,
  ) {}

  /**
   * Returns an answer whose leader is confirmed.
   * @param send sends a request to the leader of the shard
   */
  read(request: ReadRequest, send: Read['send']): Promise<Answer> {
    return new Promise((resolve) => {
      const count = this.gathered.push({ request, send, resolve, span: this.tracer?.active() });
      if (count === 1) void Promise.resolve().then(() => this.sendGathered());
    });
  }

  private sendGathered(): void {
    const { gathered, routing } = this;
    this.gathered = [];
    /** Reads by the address of their witness. Only a node that gets a read anyway is a witness. */
    const byWitness = new Map<string | undefined, Read[]>();
    for (const { request } of gathered) byWitness.set(routing.shard(request.shard).leader, []);
    byWitness.delete(undefined);
    for (const read of gathered) {
      const target = routing.shard(read.request.shard);
      const voters = byWitness.size > 1 ? target.candidates() : [];
      const witness = voters.find((voter) => voter !== target.leader && byWitness.has(voter));
      if (witness !== undefined && voters.length === VOTERS) byWitness.get(witness)?.push(read);
      else read.resolve(this.send(read, read.request));
    }
    for (const [address, reads] of byWitness) {
      if (address === undefined || reads.length === 0) continue;
      const testimonies = this.testimonies(address, reads);
      for (const read of reads) read.resolve(this.witnessed(read, testimonies));
    }
  }

  private async witnessed(read: Read, testimonies: Promise<readonly Testimony[]>): Promise<Answer> {
    const { request } = read;
    const answer = await this.send(read, withWitness(request));
    const lead = answer.kind === 'got' || answer.kind === 'read' ? answer.lead : undefined;
    if (lead === undefined) return answer; // The leader has asked its followers itself.
    const testimony = (await testimonies).find(({ shard }) => shard === request.shard);
    return testimony !== undefined && confirms(testimony, lead) ? answer : this.send(read, request);
  }

  /** Returns no testimonies if the node fails to answer. */
  private testimonies(address: string, reads: readonly Read[]): Promise<readonly Testimony[]> {
    const shards: ShardId[] = [];
    for (const { request } of reads) if (!shards.includes(request.shard)) shards.push(request.shard);
    const ask = (): Promise<Answer> => this.ask(address, { kind: 'witness', shard: 0, shards });
    return (this.tracer?.shared(reads, ask) ?? ask()).then(testimoniesIn, noTestimonies);
  }

  private send({ send, span }: Read, request: ReadRequest): Promise<Answer> {
    return this.tracer === undefined ? send(request) : this.tracer.within(span, () => send(request));
  }
}

function withWitness(request: ReadRequest): ReadRequest {
  const { shard, keys } = request;
  return request.kind === 'get'
    ? { kind: 'get', shard, keys, wait: request.wait, witnessed: true }
    : { kind: 'read', shard, keys, readTs: request.readTs, witnessed: true };
}

function testimoniesIn(answer: Answer): readonly Testimony[] {
  return answer.kind === 'testimonies' ? answer.testimonies : [];
}

function noTestimonies(error: unknown): readonly Testimony[] {
  if (error instanceof SynodError) return [];
  throw error;
}
