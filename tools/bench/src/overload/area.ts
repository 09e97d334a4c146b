import { setTimeout as sleep } from 'node:timers/promises';
import { ETCD, SYNOD } from '../consensus/system';
import { table, whole } from '../measure';
import { READY_MS } from '../store/synod-cluster';
import { Bystander } from './bystander';
import { type CROWDS, PUTS, WAITING_CLIENTS, WATCHES } from './crowds';
import { ETCD_LOADS } from './etcd-loads';
import { Flooder } from './flooder';
import type { Load } from './load';
import { STORE_LOADS } from './store-loads';
import { pin, type Target, threeMembers, totalOf, wholeCluster } from './target';

const OVERLOAD = 10;
const SECONDS = { capacity: 4, load: 8 };
/** Growth of the rate from one round to the next, above which the nodes are still compiling their code. */
const WARMING = 1.08;
const ROUNDS = { min: 3, max: 10 };
const OUTAGE_MS = 3_000;
const WITH_JOBS = { 'mapreduce-master': 1, 'mapreduce-worker': 1 };

type Say = (text: string) => void;
type Row = readonly [name: string, measure: () => Promise<string[]>];

/** Drives each kind of call to ten times the capacity. Each row starts a cluster of its own on loopback, and loads no other. */
export async function overloadArea(say: Say, only: RegExp, seconds = SECONDS.load): Promise<string> {
  if (!(seconds >= SECONDS.load)) throw new Error(`give the length of the flood in seconds, at least ${SECONDS.load}`);
  if (ETCD.missing !== undefined) say(`not run: ${ETCD.missing}`);
  const systems = [SYNOD, ETCD].filter(({ missing }) => missing === undefined);
  const floods = [
    ...Object.entries(STORE_LOADS).map(([name, load]): Row => [
      `store: ${name}`,
      () => flood(wholeCluster(say, name.includes('job') ? WITH_JOBS : {}), name, load, seconds),
    ]),
    ...Object.entries(ETCD_LOADS).flatMap(([name, load]) =>
      systems.map((system): Row => [`${system.name}: ${name}`, () => flood(threeMembers(system), name, load, seconds)]),
    ),
  ];
  const fanOutName = `${whole(WATCHES)} watches, ${whole(PUTS)} puts`;
  const crowds: Row[] = [
    [`store: ${fanOutName}`, () => fanOut(wholeCluster(say), 'storeWatches')],
    ...systems.map((system): Row => [
      `${system.name}: ${fanOutName}`,
      () => fanOut(threeMembers(system), 'etcdWatches'),
    ]),
    [`store: restart under ${whole(WAITING_CLIENTS)} clients`, () => restart(say)],
  ];
  const tableOf = async (head: readonly string[], rows: readonly Row[]): Promise<string[]> => {
    const lines: string[][] = [];
    for (const [name, measure] of rows.filter(([name]) => only.test(name))) {
      const line = [name, ...(await measure().catch((error: Error) => [`failed: ${error.message}`]))];
      say(line.join(' | '));
      lines.push(line);
    }
    return lines.length === 0 ? [] : [table([['', ...head], ...lines])];
  };
  return [
    ...(await tableOf(['peak/s', 'offered', 'useful', 'get p99 ms', 'recovery s', 'memory', 'lost'], floods)),
    ...(await tableOf(['seconds', 'sent/needed', 'get p99 ms', 'lost'], crowds)),
  ].join('\n\n');
}

async function flood(starting: Promise<Target>, name: string, { inflight }: Load, seconds: number): Promise<string[]> {
  await using target = await starting;
  await using bystander = await Bystander.join(target);
  using flooder = new Flooder();
  await flooder.order({ kind: 'open', api: target.api, load: name, endpoints: target.endpoints });
  const capacity = await warmCapacity(flooder, inflight);
  const atCapacity = flooder.order({ kind: 'arrive', perSecond: capacity, seconds: SECONDS.load });
  const normal = await bystander.during(atCapacity);
  const peak = Math.max(capacity, (await atCapacity).useful);
  const overload = flooder.order({ kind: 'arrive', perSecond: OVERLOAD * peak, seconds });
  const [{ offered, useful }, seen, recoveryMs] = await Promise.all([
    overload,
    bystander.during(overload),
    overload.then(() => bystander.recoveryMs()),
  ]);
  const memory = Math.max(...[...seen.memory].map(([pid, bytes]) => bytes / (normal.memory.get(pid) ?? NaN)));
  return [
    whole(peak),
    (offered / peak).toFixed(1),
    (useful / peak).toFixed(2),
    whole(seen.p99Ms),
    (recoveryMs / 1_000).toFixed(1),
    memory.toFixed(1),
    await bystander.losses(seen),
  ];
}

/** Saturates the cluster until its rate stops growing. Returns the highest rate. */
async function warmCapacity(flooder: Flooder, inflight: number): Promise<number> {
  let best = 0;
  for (let round = 1; ; round++) {
    const { useful } = await flooder.order({ kind: 'saturate', inflight, seconds: SECONDS.capacity });
    const isWarm = round >= ROUNDS.min && useful < WARMING * best;
    best = Math.max(best, useful);
    if (isWarm || round === ROUNDS.max) return best;
  }
}

async function fanOut(starting: Promise<Target>, crowd: keyof typeof CROWDS): Promise<string[]> {
  await using target = await starting;
  await using bystander = await Bystander.join(target);
  using flooder = new Flooder();
  await flooder.order({ kind: 'gather', crowd, endpoints: target.endpoints });
  const done = secondsOf(flooder.order({ kind: 'once' }));
  const seen = await bystander.during(done);
  const sent = await totalOf(target.metrics, 'synod_store_watch_changes_total');
  return [
    await done,
    target.api === 'store' ? (sent / (WATCHES * PUTS)).toFixed(3) : '',
    whole(seen.p99Ms),
    await bystander.losses(seen),
  ];
}

/** Kills the only storage node, so that all clients wait for it. Measures the time from its readiness to the last answer. */
async function restart(say: Say): Promise<string[]> {
  await using target = await wholeCluster(say, { 'storage-shard': 1 });
  await using bystander = await Bystander.join(target);
  using flooder = new Flooder();
  const { supervisor, endpoints } = target;
  await flooder.order({ kind: 'gather', crowd: 'waitingClients', endpoints });
  await supervisor.kill('storage-shard-1');
  const answered = flooder.order({ kind: 'once' });
  await Promise.race([answered, sleep(OUTAGE_MS)]);
  await supervisor.start(['storage-shard-1']);
  for (const pid of target.pids()) pin(pid, 'cluster');
  await supervisor.ready(READY_MS);
  const done = secondsOf(answered);
  const seen = await bystander.during(done);
  return [await done, '', whole(seen.p99Ms), await bystander.losses(seen)];
}

async function secondsOf(work: Promise<unknown>): Promise<string> {
  const startMs = performance.now();
  await work;
  return ((performance.now() - startMs) / 1_000).toFixed(1);
}
