import { confirms, type StorageRequest, type StorageResponse, type Attestation } from '@synod/messages';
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
 * Confirms the leaders of reads that go to several nodes at once. Each node then attests for the shards that another one leads, so no
 * leader has to ask its followers, and the reads take one round trip.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", §6.4 (ReadIndex). Differs from the thesis: the reader collects the quorum.
 *
 * Invariant `attester-follows-the-read`: an attester is asked after the read began. If neither it nor the leader has promised a higher
 * ballot, no other leader had been elected at that time. No clock takes part.
 */
export class AttestedReads {
  private gathered: Read[] = [];

  constructor(
    private readonly routing: Pick<Routing, 'shard'>,
    /** Sends a `attest` request to one node, once and with a short time limit. */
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
    /** Reads by the address of their attester. Only a node that gets a read anyway is an attester. */
    const byAttester = new Map<string | undefined, Read[]>();
    for (const { request } of gathered) byAttester.set(routing.shard(request.shard).leader, []);
    byAttester.delete(undefined);
    for (const read of gathered) {
      const target = routing.shard(read.request.shard);
      const voters = byAttester.size > 1 ? target.candidates() : [];
      const attester = voters.find((voter) => voter !== target.leader && byAttester.has(voter));
      if (attester !== undefined && voters.length === VOTERS) byAttester.get(attester)?.push(read);
      else read.resolve(this.send(read, read.request));
    }
    for (const [address, reads] of byAttester) {
      if (address === undefined || reads.length === 0) continue;
      const attestations = this.attestations(address, reads);
      for (const read of reads) read.resolve(this.attested(read, attestations));
    }
  }

  private async attested(read: Read, attestations: Promise<readonly Attestation[]>): Promise<Answer> {
    const { request } = read;
    const answer = await this.send(read, withAttester(request));
    const lead = answer.kind === 'got' || answer.kind === 'read' ? answer.lead : undefined;
    if (lead === undefined) return answer; // The leader has asked its followers itself.
    const attestation = (await attestations).find(({ shard }) => shard === request.shard);
    return attestation !== undefined && confirms(attestation, lead) ? answer : this.send(read, request);
  }

  /** Returns no attestations if the node fails to answer. */
  private attestations(address: string, reads: readonly Read[]): Promise<readonly Attestation[]> {
    const shards: ShardId[] = [];
    for (const { request } of reads) if (!shards.includes(request.shard)) shards.push(request.shard);
    const ask = (): Promise<Answer> => this.ask(address, { kind: 'attest', shard: 0, shards });
    return (this.tracer?.shared(reads, ask) ?? ask()).then(attestationsIn, noAttestations);
  }

  private send({ send, span }: Read, request: ReadRequest): Promise<Answer> {
    return this.tracer === undefined ? send(request) : this.tracer.within(span, () => send(request));
  }
}

function withAttester(request: ReadRequest): ReadRequest {
  const { shard, keys } = request;
  return request.kind === 'get'
    ? { kind: 'get', shard, keys, wait: request.wait, attested: true }
    : { kind: 'read', shard, keys, readTs: request.readTs, attested: true };
}

function attestationsIn(answer: Answer): readonly Attestation[] {
  return answer.kind === 'attestations' ? answer.attestations : [];
}

function noAttestations(error: unknown): readonly Attestation[] {
  if (error instanceof SynodError) return [];
  throw error;
}
