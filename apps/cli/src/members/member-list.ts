import { type etcdserverpb, serviceDefinition } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { listening } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { type Target, tokenFor, withChannels } from '../session';
import { SYNOD } from '../terminal';

export const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const HEALTH = serviceDefinition('grpc.health.v1.Health');

/** Time limit for a majority to confirm the list of members. It allows for an election. */
const CONFIRM_MS = 4_000;

/** Member of the consensus service, as `synod member list --json` prints it. */
export interface Member {
  /** Id in hexadecimal, as etcdctl prints it. A member gets a new id with a new data folder. */
  readonly id: string;
  /** Node id; null until the member's first start. */
  readonly name: string | null;
  readonly role: 'voter' | 'learner';
  /** Address at which the other members reach this member. */
  readonly peer: string;
  /** Addresses for clients; empty if the member is not registered. */
  readonly clients: readonly string[];
}

/**
 * Returns the members of the consensus service, as a majority confirms them.
 * @throws {SynodError} `unavailable` without a majority
 */
export async function readMembers(coordination: Pick<EtcdCoordination, 'read'>): Promise<Member[]> {
  return membersOf(await coordination.read(CLUSTER.MemberList, { linearizable: true }));
}

/** Asks the members directly for their list. Without a majority, returns the list of one member, which may be out of date. */
export function askForMembers(target: Target): Promise<{ members: Member[]; isConfirmed: boolean }> {
  return withChannels(target, async (channels) => {
    const ask = (linearizable: boolean) =>
      Promise.any(
        target.endpoints.map(async (endpoint) => {
          const options = { metadata: await tokenFor(channels, endpoint, target), deadlineMs: CONFIRM_MS };
          const answer = await channels.callUnary(endpoint, CLUSTER.MemberList, { linearizable }, options);
          return { members: membersOf(answer), isConfirmed: linearizable };
        }),
      );
    return ask(true)
      .catch(() => ask(false))
      .catch(({ errors }: AggregateError) => Promise.reject(errors[0] as Error));
  });
}

function membersOf({ members }: etcdserverpb.MemberListResponse__Output): Member[] {
  return members.map(({ ID, name, isLearner, peerURLs, clientURLs }) => ({
    id: BigInt(ID).toString(16),
    name: name === '' ? null : name,
    role: isLearner ? 'learner' : 'voter',
    peer: withoutScheme(peerURLs[0] ?? ''),
    clients: clientURLs.map(withoutScheme),
  }));
}

/**
 * Returns the member with the given name or id.
 * @throws {SynodError} `not-found` if there is none
 */
export function findMember(members: readonly Member[], nameOrId: string): Member {
  const found = members.find(({ name }) => name === nameOrId) ?? members.find(({ id }) => id === nameOrId);
  if (found !== undefined) return found;
  const known = members.map(labelOf).join(', ');
  throw new SynodError('not-found', `${nameOrId} is no member; "${SYNOD} member list" shows ${known}`);
}

export function labelOf({ name, id }: Member): string {
  return name ?? id;
}

/** Returns a member's id as etcd's API expects it. */
export function wireId({ id }: Member): string {
  return BigInt(`0x${id}`).toString();
}

/** Reports whether a member accepts connections. Its registration alone is no proof, because it outlasts a crash by some seconds. */
export async function answers({ clients }: Member, target: Target): Promise<boolean> {
  const [address] = clients;
  if (address === undefined) return false;
  if (target.tunnel !== true) return (await listening(clients)).length > 0;
  return withChannels(target, async (channels) => {
    try {
      await channels.callUnary(address, HEALTH.Check, {}, { deadlineMs: CONFIRM_MS, serverRole: 'consensus' });
      return true;
    } catch (error) {
      // A refusal of the tunnel says nothing about the member.
      if (error instanceof SynodError && (error.kind === 'unavailable' || error.kind === 'outcome-unknown'))
        return false;
      throw error;
    }
  });
}

function withoutScheme(url: string): string {
  return url.replace(/^\w+:\/\//, '');
}
