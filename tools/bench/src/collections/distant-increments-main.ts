import { createNetwork } from '../../../storm/src/machines/network';
import { familyOf } from '../store/system';
import { startReplicaSet, startSynod, SYNOD_ENDPOINTS } from '../zones/hosts';
import { runIsolated } from '../zones/isolated-program';
import { compareIncrements, DISTANCE_MS } from './increments';

/** Measures increments on three distant machines, from clients on a fourth. Runs in namespaces of its own. */
async function main(folder: string): Promise<string> {
  await createNetwork(DISTANCE_MS);
  const mongo = await startReplicaSet();
  const others = familyOf(process.pid);
  await (await startSynod(folder, undefined)).close();
  const pids = familyOf(process.pid)
    .filter((pid) => !others.includes(pid))
    .flatMap(familyOf);
  const cluster = { endpoints: SYNOD_ENDPOINTS, processes: () => pids.map((pid) => ({ role: 'server', pid })) };
  const say = (text: string): unknown => process.stderr.write(`${text}\n`);
  return `${await compareIncrements(say, new RegExp(process.argv[2] ?? ''), { distanceMs: DISTANCE_MS, cluster, mongo })}\n`;
}

runIsolated('npm run bench -- collections increment', main);
