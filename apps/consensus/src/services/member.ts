import { type etcdserverpb, wireInt64 } from '@synod/messages';
import { type CallContext, status, StatusError } from '@synod/rpc';
import type { GroupMember } from '@synod/groups';
import { SHED, SynodError } from '@synod/runtime';
import type { CoordinationHost } from '../coordination-host';
import { clusterNumber, memberNumber } from '../membership/member-ids';
import type { ConsensusNode } from '../node';
import { EtcdError } from '../state/errors';
import type { Revision } from '../state/requests';
import type { MakeHeader } from './wire/encode';

/** Wrapper around the local member for the gRPC services. Provides the helpers that the services share. */
export class ServedMember {
  readonly clusterNumber: bigint;
  readonly number: bigint;
  private readonly replicaId: GroupMember['replicaId'];
  /** Ids of the cluster and of this member, encoded once for the headers of all responses. */
  private readonly signature: Readonly<Record<'clusterId' | 'memberId', ReturnType<typeof wireInt64>>>;

  constructor(readonly node: ConsensusNode) {
    const { clusterId } = node.cluster;
    this.clusterNumber = clusterNumber(clusterId);
    this.replicaId = node.host.group.status().replicaId;
    this.number = memberNumber(clusterId, this.replicaId);
    this.signature = { clusterId: wireInt64(this.clusterNumber), memberId: wireInt64(this.number) };
  }

  get host(): CoordinationHost {
    return this.node.host;
  }

  /** Whether this member is a learner. A learner receives the log but does not vote. */
  get isLearner(): boolean {
    return this.node.members.some((each) => each.learner && each.replicaId === this.replicaId);
  }

  numberOf({ replicaId }: Pick<GroupMember, 'replicaId'>): bigint {
    return memberNumber(this.node.cluster.clusterId, replicaId);
  }

  /** Returns the member with the given etcd member id, or undefined if there is none. */
  find(number: string): GroupMember | undefined {
    return this.node.members.find((each) => this.numberOf(each) === BigInt(number));
  }

  /**
   * Creates the header of a response.
   * @param revision revision in the header; by default the present revision of this member
   */
  readonly header = (revision: Revision = this.host.revision): etcdserverpb.ResponseHeader =>
    this.headersOfThisTurn()(revision);

  /**
   * Returns a function that creates response headers. The function caches the election term, so use it only in the current event-loop turn.
   */
  headersOfThisTurn(): MakeHeader {
    const { clusterId, memberId } = this.signature;
    const raftTerm = this.host.group.status().promised.round;
    return (revision) => ({ clusterId, memberId, revision: wireInt64(revision), raftTerm });
  }

  /** Handles a call. If `work` throws an error, converts the error to a gRPC status with etcd's text. */
  answer<T>(context: CallContext, work: () => Promise<T> | T): Promise<T>;
  /** Runs the handler `work` and encodes its result. Converts etcd errors to gRPC statuses. */
  answer<R, T>(context: CallContext, work: () => Promise<R> | R, encode: (result: R) => T): Promise<T>;
  answer<R>(context: CallContext, work: () => Promise<R> | R, encode?: (result: R) => unknown): Promise<unknown> {
    // Thousands of calls may wait here. With `then`, each needs less memory than in an async function.
    try {
      if (wantsLeader(context) && !this.host.hasLeader) throw new EtcdError('no-leader');
      return Promise.resolve(work()).then(encode, rejectAsStatus);
    } catch (error) {
      return rejectAsStatus(error);
    }
  }

  /**
   * Handles a long-lived stream like `answer`. A stream that requires a leader outlasts an election: see `LeaderWatch`.
   * @param ended receives the error that ends the stream, before the client does
   */
  async stream<T>(context: CallContext, work: () => Promise<T>, ended?: (error: EtcdError) => void): Promise<T> {
    const { leaderWatch, room } = this.host;
    if (!wantsLeader(context)) return room.whilePresent(work).catch(rejectAsStatus);
    try {
      room.checkPresent();
      if (!leaderWatch.admits()) throw new EtcdError('no-leader');
      return await leaderWatch.whileLed(room.whilePresent(work));
    } catch (error) {
      if (error instanceof EtcdError) ended?.(error);
      throw asStatus(error);
    }
  }
}

function rejectAsStatus(error: unknown): Promise<never> {
  const reason = asStatus(error) as Error;
  return Promise.reject(reason);
}

/** Reports whether the client set etcd's require-leader option. Such a call fails if the cluster has no leader. */
export function wantsLeader(context: CallContext): boolean {
  return context.metadata('hasleader') === 'true';
}

/** Status of all requests that a member refuses for its load. */
export const TOO_MANY = Object.assign(statusOf(new EtcdError('too-many-requests')), { cause: SHED });

export function asStatus(error: unknown): unknown {
  // The damage is on this member's disk alone, so the client should ask another member.
  if (error instanceof SynodError && error.kind === 'corrupt')
    return new StatusError(status.UNAVAILABLE, error.message);
  if (error === SHED || (error instanceof EtcdError && error.code === 'too-many-requests')) return TOO_MANY;
  return error instanceof EtcdError ? statusOf(error) : error;
}

function statusOf(error: EtcdError): StatusError {
  return new StatusError(status[error.status], error.message);
}

/** Formats an error as text, in the same form as grpc-go. Watch responses contain errors in this form. */
export function statusText(error: EtcdError): string {
  return `rpc error: code = ${codeName(error.status)} desc = ${error.message}`;
}

/** Returns the name that grpc-go gives to a status, such as `DeadlineExceeded`. */
export function codeName(name: string): string {
  if (name === 'OK') return name;
  if (name === 'CANCELLED') return 'Canceled';
  return name.replaceAll(/([A-Z])([A-Z]*)_?/g, (_, first: string, rest: string) => first + rest.toLowerCase());
}
