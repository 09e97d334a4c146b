import { rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts, listedPorts, planStorageNode, withProcess } from '@synod/launcher';
import { readStoreState, remainingMoves, type ShardMember, type StoreState, underReplicated } from '@synod/metadata';
import type { Client } from '@synod/sdk';
import type { DemoCluster } from './demo-cluster';
import { Latencies, rounded } from './latencies';
import { checkDocuments, write } from './load';
import type { Report } from './report';
import type { Document } from './sequential-reference';

const VICTIM = 'storage-shard-1';
const SETTLE_MS = 120_000;
const POLL_MS = 100;
const WRITE_PAUSE_MS = 20;
const NOTE_PREFIX = 'note/';

/** Adds a storage node, and then destroys the disk of another node. A client keeps writing during both steps. */
export async function showGrowth(
  report: Report,
  cluster: DemoCluster,
  client: Client,
  stored: readonly Document[],
): Promise<Record<string, number>> {
  const latencies = new Latencies();
  const notes: Document[] = [];
  const done = new AbortController();
  const keepWriting = async (): Promise<void> => {
    while (!done.signal.aborted) {
      const note = { name: `${NOTE_PREFIX}${notes.length}`, bytes: Buffer.from(String(notes.length)) };
      await latencies.time(() => write(client, note.name, note.bytes));
      notes.push(note);
      await pause(WRITE_PAUSE_MS);
    }
  };
  const change = async () => ({
    joinSeconds: await join(report, cluster, client),
    healSeconds: await loseDisk(report, cluster, client),
  });
  const [seconds] = await Promise.all([change().finally(() => done.abort()), keepWriting()]);
  await checkDocuments(report, 'growth: every document is still there', client, stored);
  await checkDocuments(report, 'growth: every write during the moves is there', client, notes, NOTE_PREFIX);
  const slowestMs = latencies.longest(0);
  report.say(`${notes.length} writes went on meanwhile. The slowest took ${slowestMs} ms.`);
  return { ...seconds, writes: notes.length, slowestMs };
}

/** Starts a fourth storage node. Returns the seconds until the node has received its share of the replicas. */
async function join(report: Report, { supervisor }: DemoCluster, client: Client): Promise<number> {
  const usedIds = supervisor.plan.processes.map(({ id }) => id);
  const node = planStorageNode(usedIds, listedPorts(await freePorts(3)));
  await supervisor.replan(await withProcess(supervisor.plan, node));
  const { store, seconds } = await settle(report, client, (state) => replicasOn(state, node.id).length > 0);
  const counts = store.nodes.map(({ nodeId }) => replicasOn(store, nodeId).length);
  report.say(
    `${node.id} joined, and took over ${replicasOn(store, node.id).length} replicas in ${seconds.toFixed(1)} s.`,
  );
  report.check(
    'growth: four nodes hold equal shares',
    counts.length === 4 && new Set(counts).size === 1,
    `${counts.join(', ')} replicas`,
  );
  return seconds;
}

/** Kills a storage node, and restarts the node without its data. Returns the seconds until the lost replicas are rebuilt. */
async function loseDisk(report: Report, { supervisor, folder }: DemoCluster, client: Client): Promise<number> {
  const lost = replicasOn(await readStoreState(client.etcd), VICTIM);
  await supervisor.kill(VICTIM);
  await rm(path.join(folder, VICTIM), { recursive: true });
  report.killed(VICTIM, 'and deleted its data folder');
  await supervisor.start([VICTIM]);
  const { store, seconds } = await settle(report, client, (state) =>
    replicasOn(state, VICTIM).every(({ incarnation }) => incarnation !== lost[0]?.incarnation),
  );
  report.consequence(VICTIM, `${lost.length} lost replicas rebuilt after ${seconds.toFixed(1)} s`);
  const { length } = underReplicated(store);
  report.check('growth: every shard has three replicas again', length === 0, `${length} shards are under-replicated`);
  return seconds;
}

/** Shows the progress of the replica moves until all are finished and `hasChanged` returns true. */
function settle(
  report: Report,
  client: Client,
  hasChanged: (store: StoreState) => boolean,
): Promise<{ store: StoreState; seconds: number }> {
  const startedAt = performance.now();
  let [left, total] = [0, 0];
  const poll = async () => {
    while (performance.now() - startedAt < SETTLE_MS) {
      const store = await readStoreState(client.etcd);
      left = remainingMoves(store).length;
      total = Math.max(total, left);
      if (left === 0 && hasChanged(store)) return { store, seconds: rounded((performance.now() - startedAt) / 1000) };
      await pause(POLL_MS);
    }
    throw new Error(`the store has not settled after ${SETTLE_MS / 1000} s: ${left} moves are left`);
  };
  return report.during(poll(), () => ({
    done: total - left,
    total,
    text: total === 0 ? 'waiting for the node to register' : `${total - left} of ${total} replicas copied`,
  }));
}

function replicasOn({ shards }: StoreState, node: string): ShardMember[] {
  return shards.flatMap(({ report }) => report.members.filter(({ nodeId }) => nodeId === node));
}
