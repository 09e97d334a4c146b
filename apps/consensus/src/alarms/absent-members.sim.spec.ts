import { NAMESPACE_MARKS } from '@synod/messages';
import { nodeCodec, nodeKey } from '@synod/metadata';
import { type SimNode, World } from '@synod/simulation';
import { ConsensusNode } from '../node';
import { EtcdError } from '../state/errors';
import type { Alarm } from '../state/requests';
import { get, put, remove } from '../testing/state-bench';
import { ABSENT_AFTER_ELECTIONS, STOPS_WITHIN_ELECTIONS } from './absent-members';

const NAMES = ['n1', 'n2', 'n3'];
const SECOND_US = 1_000_000;
const LIMITS = { quotaBytes: 1 << 20, reserveBytes: 1 << 20 };
/** Time after which the leader has ended the alarm of an absent member, in seconds. An election timeout is one second. */
const ENDED_SECONDS = ABSENT_AFTER_ELECTIONS + 2;

/** Three members on simulated machines, led by n1. No member repairs its state. */
class Cluster {
  readonly world = new World({ seed: 1 });
  readonly fullDisks = new Set<string>();
  /** Members that have used up their quota. */
  readonly fullStores = new Set<string>();
  private readonly machines = new Map<string, SimNode<ConsensusNode>>();
  private readonly joined = new Set<string>();

  static async start(): Promise<Cluster> {
    const cluster = new Cluster();
    for (const name of NAMES) cluster.add(name).start();
    await cluster.pass(3);
    expect(cluster.node('n1').host.isLeader).toBe(true);
    return cluster;
  }

  machine(name: string): SimNode<ConsensusNode> {
    return this.machines.get(name)!;
  }

  node(name: string): ConsensusNode {
    return this.machine(name).host!;
  }

  /** Active alarms in the state of n2, each as its member's name and its type. */
  get alarms(): string[] {
    const { host, membership } = this.node('n2');
    const nameOf = (member: bigint) => NAMES.find((name) => member !== 0n && membership.numberOf(name) === member);
    return host.alarms.raised.map(({ member, type }) => `${nameOf(member) ?? 'nobody'} ${type}`).sort();
  }

  async fill(name: string): Promise<void> {
    this.fullStores.add(name);
    await this.pass(1);
    expect([this.alarms, await this.put()]).toEqual([[`${name} no-space`], 'no-space']);
  }

  async raise(name: string | undefined, alarm: Omit<Alarm, 'member'>): Promise<void> {
    const { host, membership } = this.node('n2');
    const member = name === undefined ? 0n : membership.numberOf(name);
    await this.settle(host.alarms.change({ action: 'raise', member, ...alarm }));
  }

  async remove(name: string): Promise<void> {
    const { host, members } = this.node('n2');
    const { replicaId } = members.find(({ nodeId }) => nodeId === name)!;
    await this.settle(host.changeMembers({ kind: 'remove', replicaId }));
  }

  /** Puts a key through n2. @returns `done`, or the code of the error */
  put(): Promise<unknown> {
    const outcome = this.node('n2').host.put(put('k', 'v'), 'client');
    return this.settle(outcome).then(
      () => 'done',
      (error: unknown) => (error instanceof EtcdError ? error.code : error),
    );
  }

  async pass(seconds: number): Promise<void> {
    await this.world.run(this.world.now + seconds * SECOND_US);
  }

  /** Lets time pass, and returns every list of alarms that n2 has had meanwhile. */
  async alarmsDuring(seconds: number): Promise<string[]> {
    const seen = new Set<string>();
    await this.world.run(() => !seen.add(this.alarms.join()), seconds * SECOND_US);
    return [...seen];
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    await this.world.run(() => settled);
    return promise;
  }

  private add(nodeId: string): SimNode<ConsensusNode> {
    const gauge = {
      usage: () => ({ fileBytes: 0, inUseBytes: this.fullStores.has(nodeId) ? LIMITS.quotaBytes : 0 }),
      freeBytes: () => Promise.resolve(this.fullDisks.has(nodeId) ? 0 : Infinity),
    };
    const machine = this.world.addNode(nodeId, async (ports) => {
      const node = await ConsensusNode.start({
        nodeId,
        incarnation: nodeId,
        joined: this.joined.has(nodeId),
        initialMembers: NAMES.map((name) => ({ nodeId: name, address: `${name}:2380` })),
        advertised: { address: `${nodeId}:2379` },
        ports,
        store: ports.store,
        peerTransport: ports.transport,
        clientTransport: ports.transport,
        maintenance: { storage: { gauge, limits: LIMITS } },
        failed: (error) => this.world.fail(error),
      });
      this.joined.add(nodeId);
      return node;
    });
    this.machines.set(nodeId, machine);
    return machine;
  }
}

// Invariant `absent-member-blocks-nothing`.
describe('the NOSPACE alarm of a member', () => {
  it.each(['n1', 'n3'])('stays as long as the member runs: %s', async (name) => {
    const cluster = await Cluster.start();
    await cluster.fill(name);
    expect(await cluster.alarmsDuring(30)).toEqual([`${name} no-space`]);
  });

  it.each(['n1', 'n3'])('ends when the member dies, and returns with a member that is still full: %s', async (name) => {
    const cluster = await Cluster.start();
    await cluster.fill(name);
    cluster.machine(name).kill('power');
    await cluster.pass(ENDED_SECONDS + 2);
    expect([cluster.alarms, await cluster.put()]).toEqual([[], 'done']);
    cluster.machine(name).start();
    await cluster.pass(5);
    expect([cluster.alarms, await cluster.put()]).toEqual([[`${name} no-space`], 'no-space']);
  });

  it('outlasts a quick restart of the member', async () => {
    const cluster = await Cluster.start();
    await cluster.fill('n3');
    cluster.machine('n3').kill('process');
    cluster.world.after(2 * SECOND_US, () => cluster.machine('n3').start());
    expect(await cluster.alarmsDuring(15)).toEqual(['n3 no-space']);
  });

  it('ends for good while the member is cut off', async () => {
    const cluster = await Cluster.start();
    await cluster.fill('n3');
    cluster.world.network.cut(['n1', 'n2'].map((from) => ({ from, to: 'n3' })));
    await cluster.put();
    await cluster.pass(ENDED_SECONDS + 5);
    expect([await cluster.alarmsDuring(30), await cluster.put()]).toEqual([[''], 'done']);
  });

  it('ends at once when the member is removed', async () => {
    const cluster = await Cluster.start();
    await cluster.fill('n3');
    cluster.machine('n3').kill('power');
    await cluster.remove('n3');
    await cluster.pass(1.5);
    expect([cluster.alarms, await cluster.put()]).toEqual([[], 'done']);
  });

  it('leaves the quota in force when it ends, because the other members hold the same data', async () => {
    const cluster = await Cluster.start();
    for (const name of NAMES) cluster.fullStores.add(name);
    await cluster.pass(1);
    cluster.machine('n3').kill('power');
    await cluster.pass(ENDED_SECONDS);
    expect([cluster.alarms, await cluster.put()]).toEqual([['n1 no-space', 'n2 no-space'], 'no-space']);
  });
});

// Invariant `full-node-counts-as-absent`.
describe('a full disk', () => {
  const revisions = (cluster: Cluster): bigint[] => NAMES.map((name) => cluster.node(name).host.revision);

  it.each(['n1', 'n3'])('of one member stops no put, and the member catches up afterwards: %s', async (name) => {
    const cluster = await Cluster.start();
    cluster.fullDisks.add(name);
    expect(await cluster.alarmsDuring(8)).toEqual(['']);
    const { host } = cluster.node(name);
    expect([await cluster.put(), host.isLeader, host.revision]).toEqual(['done', false, 1n]);
    const registration = cluster.node('n2').coordination.range(nodeKey('consensus', name));
    expect(nodeCodec.decode((await cluster.settle(registration)).entries[0]!).full).toBe(true);
    cluster.fullDisks.clear();
    await cluster.pass(2);
    expect(revisions(cluster)).toEqual([2n, 2n, 2n]);
  });

  it('makes its member forward puts, and refuse whatever needs its stale state', async () => {
    const cluster = await Cluster.start();
    const { host } = cluster.node('n3');
    const ended = jest.fn();
    host.room.whilePresent(() => new Promise(() => undefined)).catch(ended);
    cluster.fullDisks.add('n3');
    await cluster.pass(2);
    const unavailable = { kind: 'unavailable' };
    expect(ended).toHaveBeenCalledWith(expect.objectContaining(unavailable));
    expect(await cluster.settle(host.put(put('k', 'v'), 'client'))).toMatchObject({ revision: 2n });
    await expect(cluster.settle(host.range(get('k')))).rejects.toMatchObject(unavailable);
    const { first, last } = NAMESPACE_MARKS.coordination;
    await expect(cluster.settle(host.put(put(`${first}shop${last}k`, 'v'), 'client'))).rejects.toMatchObject(
      unavailable,
    );
  });

  it('of a member that does not hear the other follower raises no alarm', async () => {
    const cluster = await Cluster.start();
    cluster.fullDisks.add('n3');
    await cluster.pass(2);
    cluster.world.network.cut([
      { from: 'n2', to: 'n3' },
      { from: 'n3', to: 'n2' },
    ]);
    expect([await cluster.alarmsDuring(15), await cluster.put()]).toEqual([[''], 'done']);
  });

  it.each(['is full too', 'dies'])('stops puts and no deletion if a second member %s', async (fate) => {
    const cluster = await Cluster.start();
    cluster.fullDisks.add('n3');
    await cluster.pass(2);
    await cluster.put();
    if (fate === 'dies') cluster.machine('n1').kill('power');
    else cluster.fullDisks.add('n1');
    await cluster.pass(8);
    expect(await cluster.put()).toBe('no-space');
    const deleted = cluster.node('n2').host.deleteRange(remove('k'), 'client');
    expect(await cluster.settle(deleted)).toMatchObject({ deleted: 1n });
    if (fate === 'dies') cluster.machine('n1').start();
    else cluster.fullDisks.delete('n1');
    await cluster.pass(ENDED_SECONDS + 2);
    expect([cluster.alarms, await cluster.put()]).toEqual([[], 'done']);
  });
});

describe('a CORRUPT alarm', () => {
  it('is suspended while its member is dead, and a later leader raises it again if the member returns and does not stop', async () => {
    const cluster = await Cluster.start();
    await cluster.raise('n3', { type: 'corrupt', automatic: true });
    expect(await cluster.alarmsDuring(15)).toContain('n3 corrupt');
    expect(await cluster.put()).toBe('corrupt');
    cluster.machine('n3').kill('power');
    await cluster.pass(ENDED_SECONDS);
    expect([cluster.alarms, await cluster.put()]).toEqual([[], 'done']);
    cluster.machine('n1').kill('power');
    cluster.machine('n3').start();
    await cluster.pass(8 + STOPS_WITHIN_ELECTIONS);
    expect([cluster.alarms, await cluster.put()]).toEqual([['n3 corrupt'], 'corrupt']);
  });

  it('stays if it names no member', async () => {
    const cluster = await Cluster.start();
    await cluster.raise(undefined, { type: 'corrupt', automatic: true });
    cluster.machine('n3').kill('power');
    await cluster.pass(30);
    expect(cluster.alarms).toEqual(['nobody corrupt']);
  });
});

it.each(['no-space', 'corrupt'] as const)("an operator's alarm outlasts its member: %s", async (type) => {
  const cluster = await Cluster.start();
  await cluster.raise('n3', { type, automatic: false });
  cluster.machine('n3').kill('power');
  await cluster.pass(30);
  await cluster.remove('n3');
  await cluster.pass(5);
  expect(await cluster.put()).toBe(type);
});
