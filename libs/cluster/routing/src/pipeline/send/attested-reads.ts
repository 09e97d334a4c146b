import {
  type AnswerTo,
  type Attestation,
  confirms,
  type Lead,
  type RequestOf,
  type StorageRequest,
} from '@synod/messages';
import { type Call, pipelineDepth, SynodError, type Traced, UNLIMITED, waitFor } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ClientPorts } from '../../ports';
import { ATTESTER_TIMEOUT_US_MAX, Attesters } from './attesters';
import type { Routing } from '../../routing/routing';

export type ReadRequest = RequestOf<'get' | 'read' | 'list' | 'query' | 'changes'>;
type Answer = AnswerTo<ReadRequest>;
type Attested = AnswerTo<'attest'>;

interface Read extends Traced {
  readonly request: ReadRequest;
  readonly send: (request: ReadRequest) => Promise<Answer>;
  readonly call: Call;
  readonly resolve: (answer: Promise<Answer>) => void;
}

/** Request to one attester, for all reads that leave together. */
interface Inquiry {
  readonly shards: ShardId[];
  /** Undefined until the request is sent. Its value is undefined if the attester has failed. */
  answer?: Promise<Attested | undefined>;
  /** Contents of the answer, once a read has waited for it. A list may need hundreds of them. */
  attestations?: ReadonlyMap<ShardId, Attestation>;
}

/** Replicas of a storage node that reads from other nodes. They attest without a request. */
export interface OwnReplicas {
  readonly address: string;
  /** Returns undefined while the node serves no requests. */
  attest(shards: readonly ShardId[]): Attested | undefined;
}

const PROBE: RequestOf<'attest'> = { kind: 'attest', shard: 0, shards: [] };
const PROBE_TIMEOUT_US = 2_000_000;
/**
 * Time limit for an attester that only watches wait for. After a limit, the leader must send its whole answer again, which doubles the load of
 * a busy node. A silent attester still fails after about a second, with its connection.
 */
const WATCH_TIMEOUT_US = 5_000_000;
/** Pause between two measurements by a client that only writes. A long round trip is measured sooner, because it may be wrong. */
const MEASURE_PAUSE = { usMax: 1_000_000, roundTrips: 8 } as const;

/** Reports whether the asker of a request should confirm the leader. */
export function wantsAttester(request: StorageRequest): request is ReadRequest {
  // The watch of one shard asks only for a change that the shard has announced, which needs no confirmation at all.
  if (request.kind === 'changes') return request.otherShards.length > 0 && request.throughTs > 0n;
  // A probe of writes must show that the leader itself reaches a majority.
  if (request.kind === 'read') return request.probesWrite === undefined;
  return request.kind === 'get' || request.kind === 'list' || request.kind === 'query';
}

/**
 * Confirms the leaders of reads. The reader asks the leader and one more voter, the _attester_, at the same time. So no leader has to ask
 * its followers, and a read takes one round trip.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", §6.4 (ReadIndex). Differs from the thesis: the reader collects the quorum.
 *
 * Invariant `attester-follows-the-read`: an attester is asked after the read began. If neither it nor the leader has promised a higher
 * ballot, no other leader had been elected at that time. No clock takes part.
 */
export class AttestedReads {
  readonly attesters: Attesters;
  private gathered: Read[] = [];
  private nextMeasurementUs = 0;

  constructor(
    private readonly ports: Pick<ClientPorts, 'clock' | 'timers' | 'tracer'>,
    private readonly routing: Pick<Routing, 'shard' | 'zones' | 'avoids' | 'firstNodeOf'>,
    /** Sends a request to one node, once. */
    private readonly ask: (address: string, request: RequestOf<'attest'>, timeoutUs: number) => Promise<Attested>,
    private readonly own?: OwnReplicas,
  ) {
    this.attesters = new Attesters(
      ports.clock,
      routing.zones.isNear,
      (address, timeoutUs) => this.probe(address, timeoutUs),
      routing.avoids,
    );
  }

  /**
   * Returns an answer whose leaders are confirmed.
   * @param send sends a request to the leader of the shard
   */
  read(request: ReadRequest, send: Read['send'], call: Call = UNLIMITED): Promise<Answer> {
    return new Promise((resolve) => {
      const { tracer } = this.ports;
      const span = tracer?.isTracing === true ? tracer.active() : undefined;
      const count = this.gathered.push({ request, send, call, resolve, span });
      if (count === 1) void Promise.resolve().then(() => this.sendGathered());
    });
  }

  /** Measures the round trip to a quorum of a shard from time to time. The duration of a write would include the disks. */
  measure(shard: ShardId): void {
    const nowUs = this.ports.clock.monotonicUs();
    if (nowUs >= this.nextMeasurementUs) void this.measureNow(shard, nowUs);
  }

  private async measureNow(shard: ShardId, sentUs: number): Promise<void> {
    const target = this.routing.shard(shard);
    if (target.leader === undefined) return;
    const { roundTrip } = this.attesters;
    const quorum = [target.leader, this.attesters.choose(target.candidates(), target.leader) ?? []].flat();
    this.nextMeasurementUs = sentUs + MEASURE_PAUSE.usMax;
    try {
      await Promise.all(quorum.map((address) => this.probe(address, PROBE_TIMEOUT_US)));
    } catch (error) {
      if (error instanceof SynodError) return;
      throw error;
    }
    roundTrip.record(sentUs, this.ports.clock.monotonicUs());
    if (!roundTrip.isKnown || pipelineDepth(roundTrip.us) > 1)
      this.nextMeasurementUs = sentUs + Math.min(MEASURE_PAUSE.usMax, MEASURE_PAUSE.roundTrips * roundTrip.us);
  }

  private probe(address: string, timeoutUs: number): Promise<Attested> {
    const ask = (): Promise<Attested> =>
      this.ask(address, PROBE, timeoutUs).catch((error: unknown) => {
        this.attesters.failed(address, error);
        throw error;
      });
    return this.ports.tracer?.within(undefined, ask) ?? ask();
  }

  private sendGathered(): void {
    const { gathered } = this;
    const sentUs = this.ports.clock.monotonicUs();
    this.gathered = [];
    /** Inquiries by address. Every node that gets a read has an entry, so that the choice wakes as few further nodes as it can. */
    const inquiries = new Map<string, Inquiry>();
    for (const { request } of gathered) inquiries.set(this.routing.firstNodeOf(request.shard), { shards: [] });
    if (this.own !== undefined) inquiries.set(this.own.address, { shards: [] });
    const byShard = new Map<ShardId, Inquiry>();
    const isAttested = gathered.map(({ request }) => this.assign(request, inquiries, byShard));
    const send = (read: Read, index: number): void => {
      const request = isAttested[index] === true ? withAttester(read.request) : read.request;
      read.resolve(this.confirmed(read, request, byShard, sentUs));
    };
    // The leader of a query has more work than the attester, so its request leaves first.
    const leadersFirst = gathered[0]?.request.kind === 'query';
    if (leadersFirst) gathered.forEach(send);
    for (const [address, inquiry] of inquiries)
      if (inquiry.shards.length > 0) inquiry.answer = this.inquire(address, inquiry.shards, gathered);
    if (!leadersFirst) gathered.forEach(send);
  }

  /** Chooses an attester for each shard of a request. Reports whether all have one. */
  private assign(request: ReadRequest, inquiries: Map<string, Inquiry>, byShard: Map<ShardId, Inquiry>): boolean {
    const leader = this.routing.firstNodeOf(request.shard);
    for (const shard of 'otherShards' in request ? [request.shard, ...(request.otherShards ?? [])] : [request.shard]) {
      if (byShard.has(shard)) continue;
      const attester = this.attesters.choose(this.routing.shard(shard).candidates(), leader, inquiries);
      if (attester === undefined) return false;
      const inquiry = inquiries.get(attester) ?? { shards: [] };
      inquiry.shards.push(shard);
      inquiries.set(attester, inquiry);
      byShard.set(shard, inquiry);
    }
    return true;
  }

  private inquire(address: string, shards: ShardId[], reads: readonly Read[]): Promise<Attested | undefined> {
    const { attesters, own } = this;
    const attested = address === own?.address ? own.attest(shards) : undefined;
    if (attested !== undefined) return Promise.resolve(attested);
    const timeoutUs = reads.every(isWatch) ? WATCH_TIMEOUT_US : attesters.timeoutUs;
    const ask = (): Promise<Attested> => this.ask(address, { kind: 'attest', shard: 0, shards }, timeoutUs);
    const { tracer } = this.ports;
    return (tracer?.isTracing === true ? tracer.shared(reads, ask) : ask()).catch((error: unknown) =>
      attesters.failed(address, error),
    );
  }

  private async confirmed(
    read: Read,
    request: ReadRequest,
    byShard: ReadonlyMap<ShardId, Inquiry>,
    sentUs: number,
  ): Promise<Answer> {
    let answer = await this.send(read, request);
    // A leader without a lead has asked its followers itself.
    for (const lead of leadsIn(answer)) {
      const { shard = request.shard } = lead;
      const inquiry = byShard.get(shard);
      if (inquiry !== undefined && inquiry.attestations === undefined) {
        const attested = await (inquiry.answer && this.during(read, inquiry.answer, sentUs));
        inquiry.attestations ??= new Map(attested?.attestations.map((each) => [each.shard, each]));
      }
      const attestation = inquiry?.attestations?.get(shard);
      if (attestation !== undefined && confirms(attestation, lead)) continue;
      answer = await this.send(read, read.request);
      break;
    }
    // The answer to a watch may have needed no quorum, and that to a query much work.
    if (request.kind === 'query') this.measure(request.shard);
    else if (request.kind !== 'changes') this.attesters.roundTrip.record(sentUs, this.ports.clock.monotonicUs());
    return answer;
  }

  /** Waits for an attester no longer than the call lasts. The inquiry goes on, because other reads share it. */
  private during<T>(read: Read, answer: Promise<T>, sentUs: number): Promise<T> {
    const { call } = read;
    const endUs = sentUs + (isWatch(read) ? WATCH_TIMEOUT_US : ATTESTER_TIMEOUT_US_MAX);
    // Most calls outlast every inquiry, and so need no timer.
    if (call.signal === undefined && call.deadlineUs > endUs) return answer;
    return waitFor(this.ports, call, answer, 'a second replica to confirm the leader');
  }

  private send({ send, span }: Read, request: ReadRequest): Promise<Answer> {
    const { tracer } = this.ports;
    return tracer?.isTracing === true ? tracer.within(span, () => send(request)) : send(request);
  }
}

function isWatch({ request }: Read): boolean {
  return request.kind === 'changes';
}

function withAttester(request: ReadRequest): ReadRequest {
  const { kind, shard } = request;
  // A literal is quicker than a copy.
  if (kind === 'get') return { kind, shard, keys: request.keys, wait: request.wait, attested: true };
  if (kind === 'read') return { kind, shard, keys: request.keys, readTs: request.readTs, attested: true };
  return { ...request, attested: true };
}

function leadsIn(answer: Answer): readonly (Lead & { readonly shard?: ShardId })[] {
  if (answer.kind === 'listed' || answer.kind === 'changes' || answer.kind === 'queried') return answer.leads ?? [];
  return answer.lead === undefined ? [] : [answer.lead];
}
