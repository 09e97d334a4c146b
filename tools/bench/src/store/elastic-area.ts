import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts, listedPorts, planStorageNode, type ProcessPlan, withProcess } from '@synod/launcher';
import { readStoreState, remainingMoves, type StoreState } from '@synod/metadata';
import { type Client, openClient } from '@synod/sdk';
import { closedLoop, figuresOf, ratioTable, type Sample, table, whole } from '../measure';
import { fill, uniform } from './keys';
import { KEYS, LARGE_VALUE_BYTES, putter } from './store-area';
import { READY_MS, startSynod, type SynodCluster } from './synod-cluster';

const INFLIGHT = 64;
const WARM_UP_SECONDS = 15;
const STEADY_SECONDS = 5;
/** Time for the old nodes to erase the moved replicas and compact their stores. */
const CLEANING_SECONDS = 45;
const POLL_MS = 250;

type Say = (text: string) => void;

/**
 * Measures the outage after a storage node is killed. Also measures how a fourth node joins the cluster under load.
 * @param megabytes size of the stored values before replication
 */
export async function elasticArea(say: Say, megabytes: number): Promise<string> {
  if (!(megabytes > 0)) throw new Error('npm run bench -- elastic [MEGABYTES], with a number above 0');
  const cluster = await startSynod(say);
  const client = await openClient({ endpoints: cluster.endpoints });
  try {
    say(`storing ${whole(megabytes)} MB`);
    const count = Math.ceil((megabytes * 1e6) / LARGE_VALUE_BYTES);
    await fill(count, (index) => client.kv.put(`ballast/${index}`, randomBytes(LARGE_VALUE_BYTES)), INFLIGHT);
    const gaps = [['SIGKILL of', 'shards led', 'gap ms']];
    for (const { nodeId } of client.store.routing.nodes('storage-shard')) {
      say(`killing ${nodeId}`);
      gaps.push(await measureGap(cluster, client, nodeId));
    }
    return [table(gaps), ...(await measureJoin(cluster, client, say))].join('\n\n');
  } finally {
    await client.close();
    await cluster.remove();
  }
}

/** Kills a node, and measures the time until every shard has acknowledged a new put. Then restarts the node. Returns a table row. */
async function measureGap({ supervisor }: SynodCluster, client: Client, nodeId: string): Promise<string[]> {
  const keys = new Map<number, Buffer>();
  while (keys.size < client.store.routing.shardCount) {
    const key = Buffer.from(`gap/${Math.random()}`);
    keys.set(client.store.routing.shardOf(key), key);
  }
  const putEverywhere = () => Promise.all([...keys.values()].map((key) => client.kv.put(key, 'x')));
  const { shards } = await leadersBalanced(client);
  await closedLoop(1, 1, putEverywhere);
  const killedAt = performance.now();
  await supervisor.kill(nodeId);
  await putEverywhere();
  const gapMs = performance.now() - killedAt;
  await supervisor.start([nodeId]);
  await supervisor.ready(READY_MS);
  return [
    nodeId,
    `${shards.filter(({ report }) => report.leader === nodeId).length} of ${shards.length}`,
    whole(gapMs),
  ];
}

/** Adds a storage node while puts are running. Returns one table about the puts, and one about the moves. */
async function measureJoin(cluster: SynodCluster, client: Client, say: Say): Promise<string[]> {
  const { supervisor } = cluster;
  const put = putter(cluster, uniform(KEYS));
  say('warming up');
  await closedLoop(INFLIGHT, WARM_UP_SECONDS, put);
  const before = await closedLoop(INFLIGHT, STEADY_SECONDS, put);

  const usedIds = supervisor.running().map(({ id }) => id);
  const node = planStorageNode(usedIds, listedPorts(await freePorts(3)));
  say(`adding ${node.id}`);
  await supervisor.replan(await withProcess(supervisor.plan, node));
  const heldIn = ({ shards }: StoreState) =>
    shards.filter(({ report }) => report.members.some(({ nodeId }) => nodeId === node.id));
  const moved = until(client, (store) => heldIn(store).length > 0 && remainingMoves(store).length === 0);
  const [during, store] = await Promise.all([closedLoop(INFLIGHT, moved, put), moved]);
  const receivedBytes = await bytesReceivedBy(node);
  const cleaning = await closedLoop(INFLIGHT, CLEANING_SECONDS, put);
  const after = await closedLoop(INFLIGHT, STEADY_SECONDS, put);

  const row = (when: string, sample: Sample) => figuresOf(`put, ${INFLIGHT} in flight, ${when}`, [sample]);
  return [
    ratioTable([
      row('3 nodes', before),
      row('during the moves', during),
      row(`next ${CLEANING_SECONDS} s`, cleaning),
      row('4 nodes', after),
    ]),
    table([
      ['seconds from start to balance', during.seconds.toFixed(1)],
      ['replicas moved', `${heldIn(store).length} of ${store.shards.length * store.settings.replicas}`],
      ['MB received, with the puts', whole(receivedBytes / 1e6)],
      ['limit, MB a second', whole(store.settings.moveBytesPerSecond / 1e6)],
      ['slowest put, ms', whole(during.latenciesMs.reduce((a, b) => Math.max(a, b), 0))],
    ]),
  ];
}

function leadersBalanced(client: Client): Promise<StoreState> {
  return until(client, ({ nodes, shards }) => {
    const counts = nodes.map(({ nodeId }) => shards.filter(({ report }) => report.leader === nodeId).length);
    return Math.max(...counts) - Math.min(...counts) <= 1;
  });
}

/** Returns the first state of the store that meets a condition. */
export async function until(client: Client, condition: (store: StoreState) => boolean): Promise<StoreState> {
  for (;;) {
    const store = await readStoreState(client.etcd);
    if (condition(store)) return store;
    await pause(POLL_MS);
  }
}

async function bytesReceivedBy({ ports }: ProcessPlan): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${ports.http}/metrics`)).text();
  const counters = metrics.matchAll(/^synod_stream_bytes_total\{.*direction="received".*\} (\d+)$/gm);
  return [...counters].reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}
