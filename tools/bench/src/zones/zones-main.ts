import { parseArgs } from 'node:util';
import { createNetwork, roundTripMs } from '../../../storm/src/machines/network';
import { ETCD } from '../consensus/system';
import { closedLoop, inTurns, median, table } from '../measure';
import { startEtcd, startReplicaSet, startSynod } from './hosts';
import { runIsolated } from './isolated-program';
import { coordinationRows, storeRows } from './rows';

const USAGE = 'npm run bench -- zones [ROWS] [--distance MS] [--lease]';
const HEADING = ['', 'round trips', 'of the peer', 'p50 ms', 'p99 ms', 'per second', 'of the peer'];

/** Measures Synod, MongoDB and etcd on three machines, from a client on a fourth. Runs in namespaces of its own. */
async function main(folder: string): Promise<string> {
  const options = { distance: { type: 'string', default: '36' }, lease: { type: 'boolean' } } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const distanceMs = Number(values.distance);
  if (!(distanceMs >= 0 && distanceMs % 2 === 0))
    throw new Error(`--distance is no even number of milliseconds: ${USAGE}`);
  if (ETCD.missing !== undefined) throw new Error(`this benchmark needs ${ETCD.missing}`);
  await createNetwork(distanceMs);
  startEtcd(folder);
  const [synod, mongo] = await Promise.all([startSynod(folder, values.lease ? 'm2' : undefined), startReplicaSet()]);
  if (mongo === undefined) throw new Error('this benchmark needs mongod (conda-forge: mongodb)');
  const only = new RegExp(positionals[0] ?? '');
  const rows = [...(await storeRows(synod, mongo.client)), ...(await coordinationRows())].filter(({ name }) =>
    only.test(name),
  );
  const probesMs: number[] = [];
  while (probesMs.length < 9) probesMs.push((await roundTripMs('m1')) ?? NaN);
  const unitMs = median(probesMs);
  const lines: string[][] = [];
  for (const row of rows) {
    // At a few calls in a second, V8 would take minutes to compile the servers' code.
    if (row.name.endsWith(' 1 in flight')) {
      await closedLoop(64, 5, row.synod);
      await closedLoop(16, 1, row.peer);
    }
    const contenders = (['synod', 'peer'] as const).map((name) => ({
      name,
      run: (seconds: number) => row.load(seconds, row[name]),
    }));
    const say = (text: string): unknown => process.stderr.write(`${row.name}: ${text}\n`);
    const both = await inTurns(contenders, { rounds: 3, seconds: Math.max(2, unitMs / 40), say });
    const trips = both.map(({ p50Ms }) => (p50Ms / unitMs).toFixed(2));
    const rest = [both[0]?.p50Ms, both[0]?.p99Ms, ...both.map(({ perSecond }) => perSecond)];
    lines.push([row.name, ...trips, ...rest.map((figure = NaN) => figure.toFixed(1))]);
  }
  return `measured round trip: ${unitMs.toFixed(1)} ms\n${table([HEADING, ...lines])}`;
}

runIsolated(USAGE, main);
