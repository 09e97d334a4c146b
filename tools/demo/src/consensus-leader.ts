import { setTimeout as pause } from 'node:timers/promises';
import { serviceDefinition } from '@synod/messages';
import type { GrpcChannels } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { DemoCluster } from './demo-cluster';

/** Waits until a consensus member other than `former` reports that it leads, and returns its id. */
export async function consensusLeader(cluster: DemoCluster, channels: GrpcChannels, former?: string): Promise<string> {
  const members = cluster.supervisor.running().filter(({ service, id }) => service === 'consensus' && id !== former);
  const deadline = performance.now() + 30_000;
  let leader: string | undefined;
  // Ask all members at once, because one of them may be slow to answer.
  await Promise.race(
    members.map(async ({ id, address }) => {
      while (leader === undefined && performance.now() < deadline) {
        if (await leads(channels, address)) leader = id;
        else await pause(10);
      }
    }),
  );
  if (leader === undefined) throw new SynodError('unavailable', 'no consensus member leads');
  return leader;
}

/** Reports whether a member considers itself the leader. Only the member's own answer counts, because followers may name an old leader. */
async function leads(channels: GrpcChannels, address: string): Promise<boolean> {
  try {
    const status = serviceDefinition('etcdserverpb.Maintenance').Status;
    const { header, leader } = await channels.callUnary(address, status, {}, { deadlineMs: 1_000, idempotent: true });
    return leader !== '0' && header?.memberId === leader;
  } catch (error) {
    if (error instanceof SynodError) return false;
    throw error;
  }
}
