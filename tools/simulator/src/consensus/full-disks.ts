import { SynodError } from '@synod/runtime';
import { type Anomaly, type Draws, verdictOf, type World } from '@synod/simulation';
import type { ConsensusNode } from '../../../../apps/consensus/src/node';
import { EtcdError } from '../../../../apps/consensus/src/state/errors';
import { deleteRangeRequest, putRequest } from '../../../../apps/consensus/src/state/requests';
import { Broken } from '../broken';
import type { SeedRun } from '../seed-run';
import type { Tally, Workload } from '../workload/workload';
import { type ConsensusCluster, SPACE_LIMITS } from './consensus-cluster';
import type { FaultSetting, Machine } from './machine';
import type { MemberClient } from './member-client';

const SECOND_US = 1_000_000;
const KEY = Buffer.from('space');
/** Duration range of a disk-full fault. The fault lasts long enough for the member to raise its alarm and reject writes. */
const FULL_US = { min: 2 * SECOND_US, max: 4 * SECOND_US };
/** Maximum delay before a member notices that its disk is full. */
const NOTICED_US = SECOND_US;
/** Pause before a client repeats a rejected put. */
const RETRY_US = 200_000;

/** Fills one disk or all at random times, and frees their space after a while. */
export function fillDisks(world: World, draws: Draws, { leader, machines, withinUs }: FaultSetting): void {
  const endUs = world.now + withinUs;
  for (let count = draws.between(2, 3); count > 0; count--) {
    const startUs = draws.below(withinUs);
    const forUs = draws.between(FULL_US.min, FULL_US.max);
    const freeBytes = draws.below(SPACE_LIMITS.reserveBytes);
    const anyone = draws.pick(machines);
    const prefersLeader = draws.chance(1, 2);
    const fillsAll = draws.chance(1, 2);
    const fill = ({ gauge }: Machine): void => {
      if (gauge.fullSince !== undefined || world.now >= endUs) return;
      const sinceUs = world.now;
      gauge.fill(sinceUs, freeBytes);
      world.after(forUs, () => {
        if (gauge.fullSince === sinceUs) gauge.empty();
      });
    };
    world.after(startUs, () =>
      (fillsAll ? machines : [(prefersLeader ? leader() : undefined) ?? anyone]).forEach(fill),
    );
  }
}

/**
 * Fills the disks of a healthy cluster until it lacks a quorum with room, and then frees all but one. That member is killed, is cut off or
 * stays. The others must accept writes again without an operator (invariant `absent-member-blocks-nothing`).
 */
export async function loseFullMember(
  cluster: ConsensusCluster,
  run: SeedRun<MemberClient>,
  client: MemberClient,
): Promise<void> {
  const { world } = cluster;
  const draws = world.draws('nemesis', 'full member');
  await run.until('leader-elected', () => cluster.leader !== undefined);
  const leader = cluster.leader?.member;
  if (leader === undefined) throw new Broken('crash', 'leader-elected', 'the leader has no process');
  const machines = cluster.machinesOf(leader);
  const victim = draws.pick(machines);
  const others = machines.filter((machine) => machine !== victim);
  const alarmed = (): boolean =>
    others.every(({ member }) => (member?.host.alarms.raised.length ?? 0) >= machines.length);
  const putAt = (machine: Machine): Promise<boolean> =>
    client
      .call('outcome-unknown', (node) => node.host.put(putRequest(KEY, KEY), 'client'), machine)
      .then(
        () => true,
        () => false,
      );
  const putAtOthers = async (): Promise<void> => {
    for (const machine of others) while (!(await putAt(machine))) await client.pause(RETRY_US);
  };
  const cuts = others.flatMap(({ name }) => [
    { from: name, to: victim.name },
    { from: victim.name, to: name },
  ]);
  const fate = draws.pick(['dies', 'is cut off', 'stays']);

  for (const { gauge } of machines) gauge.fill(world.now, SPACE_LIMITS.reserveBytes - 1);
  await world.run(world.now + 2 * NOTICED_US);
  await run.finished('full-member-answers', async () => {
    for (const machine of machines)
      if (await putAt(machine))
        throw new Broken('invariant', 'reserve-is-for-making-room', `${machine.name} has accepted a put`);
  });
  await run.until('full-member-raises-alarm', alarmed);
  if (fate === 'dies') victim.node.kill(draws.pick(['process', 'power'] as const));
  if (fate === 'is cut off') world.network.cut(cuts);
  for (const { gauge } of others) gauge.empty();
  await run.finished('absent-member-blocks-nothing', putAtOthers);
  if (fate === 'dies') victim.node.start();
  if (fate === 'is cut off') world.network.uncut(cuts);
  await run.until('full-node-counts-as-absent', () => victim.member?.host.room.isAbsent === true);
  await run.finished('absent-member-blocks-nothing', putAtOthers);
  victim.gauge.empty();
  await run.finished('alarm-ends-with-space', putAtOthers);
}

/**
 * Workload that puts and deletes one key, mostly on members with a full disk. Such a member must reject writes that add data unless the
 * others can do without it, and must accept writes that free space (invariant `reserve-is-for-making-room`).
 */
export class Space implements Workload<MemberClient> {
  readonly name = 'space';
  readonly clients = 1;
  private readonly anomalies: Anomaly[] = [];
  private refused = false;

  constructor(
    private readonly context: { readonly world: World; readonly tally: Tally },
    private readonly machines: readonly Machine[],
  ) {}

  async step(host: MemberClient): Promise<void> {
    const { tally, world } = this.context;
    const full = this.machines.find(
      ({ member, gauge }) => member !== undefined && world.now - (gauge.fullSince ?? Infinity) >= NOTICED_US,
    );
    try {
      await this.put(host, full);
      await this.delete(host, full);
      tally.acknowledged++;
    } catch (error) {
      if (!(error instanceof EtcdError) && !(error instanceof SynodError)) throw error;
      tally.failed++;
    }
  }

  check() {
    return [{ name: 'reserve-is-for-making-room', verdict: verdictOf(this.anomalies) }];
  }

  private async put(host: MemberClient, full: Machine | undefined): Promise<void> {
    const { probes } = this.context.world;
    const since = full?.gauge.fullSince;
    let isNeeded = false;
    const put = ({ host: member }: ConsensusNode): Promise<unknown> => {
      isNeeded = member.room.isBlocked && !member.alarms.isRaised('corrupt');
      return member.put(putRequest(KEY, KEY), 'client');
    };
    try {
      await host.call('outcome-unknown', put, full);
      if (this.refused) probes.sometimes('put-accepted-after-full-disk');
      this.refused = false;
      if (isNeeded && full !== undefined && full.gauge.fullSince === since) this.report('put-without-space', full);
    } catch (error) {
      if (!(error instanceof EtcdError) || error.code !== 'no-space') throw error;
      this.refused = true;
      probes.sometimes('put-rejected-without-space');
    }
  }

  private async delete(host: MemberClient, full: Machine | undefined): Promise<void> {
    try {
      const deletion = deleteRangeRequest(KEY, Buffer.alloc(0));
      await host.call('outcome-unknown', (node) => node.host.deleteRange(deletion, 'client'), full);
      if (this.refused) this.context.world.probes.sometimes('deleted-without-space');
    } catch (error) {
      if (error instanceof EtcdError && error.code === 'no-space') this.report('deletion-refused', full);
      throw error;
    }
  }

  private report(name: string, at: Machine | undefined): void {
    this.anomalies.push({ name, detail: at?.name ?? 'at an unknown member', operations: [] });
  }
}
