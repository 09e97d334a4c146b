import { SynodError } from '@synod/runtime';
import { type Anomaly, type Draws, verdictOf, type World } from '@synod/simulation';
import { memberNumber } from '../../../../apps/consensus/src/membership/member-ids';
import type { QuotaLimits } from '../../../../apps/consensus/src/health/quota';
import { EtcdError } from '../../../../apps/consensus/src/state/errors';
import { deleteRangeRequest, putRequest } from '../../../../apps/consensus/src/state/requests';
import type { Tally, Workload } from '../workload/workload';
import type { FaultSetting, Machine } from './machine';
import type { MemberClient } from './member-client';

const SECOND_US = 1_000_000;
const KEY = Buffer.from('space');
/** Limits of the simulated members. The store has no quota; only the free disk space is limited. */
export const SPACE_LIMITS: QuotaLimits = { quotaBytes: Infinity, reserveBytes: 64 << 20 };
/** Duration range of a disk-full fault. The fault lasts long enough for the member to raise its alarm and reject writes. */
const FULL_US = { min: 2 * SECOND_US, max: 4 * SECOND_US };
/** Maximum delay before a member notices that its disk is full. */
const NOTICED_US = SECOND_US;

/** Fills some disks at random times, and frees their space after a while. */
export function fillDisks(world: World, draws: Draws, { leader, machines, withinUs }: FaultSetting): void {
  const endUs = world.now + withinUs;
  for (let count = draws.between(2, 3); count > 0; count--) {
    const startUs = draws.below(withinUs);
    const forUs = draws.between(FULL_US.min, FULL_US.max);
    const freeBytes = draws.below(SPACE_LIMITS.reserveBytes);
    const anyone = draws.pick(machines);
    const prefersLeader = draws.chance(1, 2);
    world.after(startUs, () => {
      const { gauge } = (prefersLeader ? leader() : undefined) ?? anyone;
      if (gauge.fullSince !== undefined || world.now >= endUs) return;
      gauge.fill(world.now, freeBytes);
      world.after(forUs, () => gauge.empty());
    });
  }
}

/**
 * Workload that puts and deletes one key, mostly on members with a full disk. These members must reject writes that add data, but accept
 * writes that free space (invariant `reserve-is-for-making-room`).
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
      await this.disarm(host);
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
    try {
      await host.call('outcome-unknown', (node) => node.host.put(putRequest(KEY, KEY), 'client'), full);
      if (this.refused) probes.sometimes('put-accepted-after-full-disk');
      this.refused = false;
      if (full !== undefined && full.gauge.fullSince === since) this.report('put-without-space', full);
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

  private async disarm(host: MemberClient): Promise<void> {
    await host.call('unavailable', async (node) => {
      const alarms = await node.host.alarms.list();
      const { clusterId } = node.cluster;
      const members = node.members.map(({ replicaId }) => memberNumber(clusterId, replicaId));
      for (const { member, type } of alarms) {
        if (members.includes(member) || type !== 'no-space') continue;
        await node.host.alarms.change({ action: 'clear', member, type, automatic: false });
      }
    });
  }

  private report(name: string, at: Machine | undefined): void {
    this.anomalies.push({ name, detail: at?.name ?? 'at an unknown member', operations: [] });
  }
}
