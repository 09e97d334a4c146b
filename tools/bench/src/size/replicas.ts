import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts, listedPorts, planStorageNode, type ProcessPlan, withProcess } from '@synod/launcher';
import { remainingMoves } from '@synod/metadata';
import { type Client, openClient } from '@synod/sdk';
import { closedLoop, whole } from '../measure';
import { until } from '../store/elastic-area';
import { fill, uniform } from '../store/keys';
import { KEYS, putter } from '../store/store-area';
import { READY_MS, startSynod, type SynodCluster } from '../store/synod-cluster';
import { usageOf } from '../store/system';

const VALUES = { large: randomBytes(1_000), small: randomBytes(20) };
const AWAY = { seconds: 60, inflight: 8 };
const JOIN = { warmUpSeconds: 10, steadySeconds: 15, inflight: 64 };
const POLL_MS = 250;

type Report = (name: string, result: string, detail?: string) => void;

/** Measures three replicas of the data: the return of a node that was away, and the joining of a fourth. Both happen under load. */
export async function measureReplicas(megabytes: number, report: Report, say: (text: string) => void): Promise<void> {
  const cluster = await startSynod(say);
  const client = await openClient({ endpoints: cluster.endpoints });
  try {
    const largeCount = 1_000 * megabytes;
    await fill(largeCount, (index) => client.kv.put(`large/${index}`, VALUES.large), 1_024);
    await fill(2 * largeCount, (index) => client.kv.put(`small/${index}`, VALUES.small));
    say(`stored ${whole(3 * largeCount)} keys on three nodes`);
    await measureAbsence(cluster, largeCount, report);
    await measureJoin(cluster, client, report);
  } finally {
    await client.close();
    await cluster.remove();
  }
}

async function measureAbsence({ supervisor, synod }: SynodCluster, largeCount: number, report: Report): Promise<void> {
  const nodes = supervisor.plan.processes.filter(({ service }) => service === 'storage-shard');
  const [away, other] = nodes as [ProcessPlan, ProcessPlan];
  const draw = uniform(largeCount);
  let writtenBytes = 0;
  const overwrite = async (): Promise<void> => {
    const key = `large/${draw()}`;
    await synod.kv.put(key, VALUES.large);
    writtenBytes += key.length + VALUES.large.length;
  };
  const leaveAndReturn = async (): Promise<void> => {
    await pause(3_000);
    await supervisor.kill(away.id);
    writtenBytes = 0;
    await pause(1_000 * AWAY.seconds);
    await supervisor.start([away.id]);
    await supervisor.ready(READY_MS);
    const applied = /^synod_group_applied\{.*?(group="[^"]+").* (\d+)$/gm;
    const targets = await samplesOf(other, applied);
    if (targets.size === 0) throw new Error(`${other.id} reports no groups`);
    for (let own = new Map<string, number>(); [...targets].some(([group, at]) => (own.get(group) ?? 0) < at);) {
      await pause(POLL_MS);
      own = await samplesOf(away, applied);
    }
    const received = await samplesOf(away, /^synod_stream_bytes_total\{.*Peer\/(\w+)",direction="received".* (\d+)$/gm);
    const sentBytes = [...received.values()].reduce((sum, bytes) => sum + bytes, 0);
    report(
      'bytes sent to a node away for a minute, against those put until it is back',
      (sentBytes / writtenBytes).toFixed(2),
      `${whole(sentBytes / 1e6)} / ${whole(writtenBytes / 1e6)} MB; ${whole((received.get('FetchSnapshot') ?? 0) / 1e6)} MB of copies`,
    );
  };
  const returned = leaveAndReturn();
  await Promise.all([closedLoop(AWAY.inflight, returned, overwrite), returned]);
}

async function measureJoin(cluster: SynodCluster, client: Client, report: Report): Promise<void> {
  const { supervisor } = cluster;
  const put = putter(cluster, uniform(KEYS));
  const cpuUs = (): number => [...usageOf(cluster).cpuUs.values()].reduce((sum, us) => sum + us, 0);
  const measure = async (duration: number | Promise<unknown>): Promise<Record<'rate' | 'us' | 'seconds', number>> => {
    const startUs = cpuUs();
    const { operations, seconds } = await closedLoop(JOIN.inflight, duration, put);
    return { rate: operations / seconds, us: (cpuUs() - startUs) / operations, seconds };
  };
  await measure(JOIN.warmUpSeconds);
  const before = await measure(JOIN.steadySeconds);

  const usedIds = supervisor.running().map(({ id }) => id);
  const node = planStorageNode(usedIds, listedPorts(await freePorts(3)));
  await supervisor.replan(await withProcess(supervisor.plan, node));
  const moved = until(client, (store) => {
    const members = store.shards.flatMap((shard) => shard.report.members);
    return members.some(({ nodeId }) => nodeId === node.id) && remainingMoves(store).length === 0;
  });
  const [during] = await Promise.all([measure(moved), moved]);
  report(
    'puts while a fourth node joins, against before',
    (during.rate / before.rate).toFixed(2),
    `${whole(during.rate)} / ${whole(before.rate)} a second, for ${whole(during.seconds)} s`,
  );
  report('the same for each second of processor time', (before.us / during.us).toFixed(2));
  // On one machine, a fourth node adds messages and syncs, but no processor.
  const after = await measure(JOIN.steadySeconds);
  report(
    'puts after the join, against before',
    (after.rate / before.rate).toFixed(2),
    `${(before.us / after.us).toFixed(2)} by processor time`,
  );
}

/** Returns some metrics of a node. The pattern captures a label and the value. */
async function samplesOf({ ports }: ProcessPlan, pattern: RegExp): Promise<Map<string, number>> {
  const page = await (await fetch(`http://127.0.0.1:${ports.http}/metrics`)).text();
  return new Map([...page.matchAll(pattern)].map(([, label = '', value]) => [label, Number(value)]));
}
