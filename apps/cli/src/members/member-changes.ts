import { setTimeout as pause } from 'node:timers/promises';
import type { EtcdCoordination } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { Target } from '../session';
import { SYNOD } from '../terminal';
import { answers, CLUSTER, findMember, labelOf, type Member, readMembers, wireId } from './member-list';

const POLL_MS = 500;
/** Number of polls within which the registration of a stopped member ends: twice its 10 s, because an election renews it. */
const REGISTRATION_POLLS = 40;
const WOULD_LOSE_QUORUM = `too few of the other members run and are up to date; start them, and see "${SYNOD} member list"`;

/** Explanations to show in place of etcd's error messages, which are part of its API. */
const EXPLANATIONS = new Map([
  ['etcdserver: unhealthy cluster', WOULD_LOSE_QUORUM],
  ['etcdserver: re-configuration failed due to not enough started members', WOULD_LOSE_QUORUM],
  [
    'etcdserver: too many learner members in cluster',
    `another member is still joining; let it finish or remove it, and see "${SYNOD} member list"`,
  ],
  ['etcdserver: permission denied', 'permission denied: changing members needs the role root'],
]);

/** Name and peer address that a member will have. */
export interface Newcomer {
  readonly name: string;
  readonly peer: string;
}

/** Changes the members of the consensus service. An interrupted `add` or `replace` continues when it is called again. */
export class MemberChanges {
  constructor(
    private readonly coordination: EtcdCoordination,
    readonly target: Target,
    private readonly wait: (ms: number) => Promise<void> = pause,
  ) {}

  /** Reserves a place for a learner, which does not count for the quorum. */
  async add({ name, peer }: Newcomer): Promise<void> {
    const members = await this.members();
    const place = members.find((member) => member.peer === peer);
    if (place?.name === name || place?.name === null) return;
    refuseTaken(members, { name, peer });
    await explained(this.coordination.write(CLUSTER.MemberAdd, { peerURLs: [urlOf(peer)], isLearner: true }));
  }

  async remove(nameOrId: string): Promise<Member> {
    const members = await this.members();
    const member = findMember(members, nameOrId);
    if (members.every((other) => other === member || other.role === 'learner'))
      throw new SynodError('failed-precondition', `${nameOrId} is the only voter; add another member first`);
    await explained(this.coordination.write(CLUSTER.MemberRemove, { ID: wireId(member) }));
    return member;
  }

  async update(nameOrId: string, peer: string): Promise<Member> {
    const members = await this.members();
    const member = findMember(members, nameOrId);
    refuseTaken(without(members, member), { peer });
    await explained(this.coordination.write(CLUSTER.MemberUpdate, { ID: wireId(member), peerURLs: [urlOf(peer)] }));
    return member;
  }

  /**
   * Gives the place of a lost member to a new one.
   * @throws {SynodError} `failed-precondition` if the lost member still answers, or stays registered
   */
  async replace(nameOrId: string, peer: string, newName: string | undefined): Promise<Newcomer> {
    const members = await this.members();
    const isRepeated = members.some((member) => member.peer === peer && [newName, null].includes(member.name));
    if (newName !== undefined && isRepeated && !members.some(({ name, id }) => [name, id].includes(nameOrId)))
      return { name: newName, peer };
    const lost = findMember(members, nameOrId);
    const name = newName ?? lost.name;
    if (name === null) throw new SynodError('failed-precondition', `${nameOrId} has never started; add --name`);
    if (name === lost.name && peer === lost.peer) return { name, peer };
    if (await answers(lost, this.target)) {
      throw new SynodError(
        'failed-precondition',
        `${labelOf(lost)} still answers at ${lost.clients.join(', ')}; stop it first, or keep its data with "${SYNOD} member update"`,
      );
    }
    refuseTaken(without(members, lost), { name, peer });
    await this.waitUntilUnregistered(lost);
    if (name === lost.name) await this.update(lost.id, peer);
    else {
      if (without(members, lost).some(({ role }) => role === 'learner'))
        throw new SynodError('failed-precondition', 'another member is still joining; let it finish or remove it');
      await this.remove(lost.id);
      await this.add({ name, peer });
    }
    return { name, peer };
  }

  /** Waits until the member at `peer` has started and caught up, and makes it a voter. Has no time limit, because a person starts it. */
  async promote(peer: string): Promise<Member> {
    for (; ; await this.wait(POLL_MS)) {
      const members = await readMembers(this.coordination).catch(ignore('unavailable'));
      if (members === undefined) continue;
      const member = members.find((each) => each.peer === peer);
      if (member === undefined) throw new SynodError('conflict', `another command has removed the member at ${peer}`);
      if (member.role === 'voter' && (await answers(member, this.target))) return member;
      if (member.role === 'voter' || member.name === null) continue;
      // The leader rejects the promotion until the learner has caught up. A member that keeps its name also promotes itself.
      await this.coordination
        .write(CLUSTER.MemberPromote, { ID: wireId(member) })
        .catch(ignore('failed-precondition', 'not-found', 'unavailable', 'outcome-unknown'));
    }
  }

  members(): Promise<Member[]> {
    return readMembers(this.coordination);
  }

  /** Waits for proof that a silent member has stopped. One behind a firewall is silent too, but keeps renewing its registration. */
  private async waitUntilUnregistered(lost: Member): Promise<void> {
    for (let poll = 0; poll < REGISTRATION_POLLS; poll++) {
      if (!(await this.members()).some(({ id, clients }) => id === lost.id && clients.length > 0)) return;
      await this.wait(POLL_MS);
    }
    throw new SynodError(
      'failed-precondition',
      `${labelOf(lost)} is out of this machine's reach, but the other members still hear from it; stop it first`,
    );
  }
}

function without(members: readonly Member[], left: Member): Member[] {
  return members.filter((member) => member !== left);
}

function refuseTaken(members: readonly Member[], { name, peer }: Pick<Newcomer, 'peer'> & Partial<Newcomer>): void {
  const neighbour = members.find((member) => member.peer === peer);
  if (neighbour !== undefined)
    throw new SynodError('already-exists', `${peer} is the address of ${labelOf(neighbour)}; choose another`);
  if (members.some((member) => member.name === name)) {
    const advice = `if it is lost, run "${SYNOD} member replace ${name} ${peer}"`;
    throw new SynodError('already-exists', `${name} is a member already; ${advice}`);
  }
}

/** Returns a peer URL. The cluster keeps only the address, and uses its own scheme. */
function urlOf(peer: string): string {
  return `http://${peer}`;
}

async function explained(change: Promise<unknown>): Promise<void> {
  try {
    await change;
  } catch (error) {
    const explanation = EXPLANATIONS.get(statusOf(error)?.details ?? '');
    if (explanation === undefined || !(error instanceof SynodError)) throw error;
    throw new SynodError(error.kind, explanation, { cause: error });
  }
}

function ignore(...kinds: readonly SynodError['kind'][]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof SynodError) || !kinds.includes(error.kind)) throw error;
    return undefined;
  };
}
