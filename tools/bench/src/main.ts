import { cpus } from 'node:os';
import { backupArea } from './backup/area';
import { bulkArea } from './bulk/area';
import { emptiedShardRows } from './collections/emptied-shards';
import { collectionParts } from './collections/parts';
import { consensusArea } from './consensus/area';
import { jobsArea } from './jobs/area';
import { overloadArea } from './overload/area';
import { plannerArea } from './planner/area';
import { playgroundArea } from './playground/area';
import { queueArea } from './queue/area';
import { rpcArea } from './rpc/area';
import { sizeArea } from './size/area';
import { elasticArea } from './store/elastic-area';
import { engineArea } from './store/engine-area';
import { idleReplicasRow } from './store/idle-replicas-row';
import { IDLE_ROW, idleRow } from './store/idle-row';
import { keyCountOf } from './store/keys';
import { secureArea } from './store/secure-area';
import { splitRows } from './store/split-rows';
import { storeArea } from './store/store-area';
import { stolenUs } from './store/system';
import { txnArea } from './store/txn-area';
import { watchArea } from './store/watch-area';
import { tracingArea } from './tracing/area';
import { zonesArea } from './zones/area';

/** Benchmarks by name. Each function runs one benchmark and returns a table of results. */
const AREAS: Readonly<Record<string, (say: (text: string) => void, argument: string) => Promise<string>>> = {
  rpc: rpcArea,
  consensus: (say, rows) => consensusArea(say, new RegExp(rows)),
  store: async (say, rows) => {
    if (rows === 'idle') return idleRow(say);
    const only = new RegExp(rows);
    return [
      await storeArea(say, only, keyCountOf(process.argv[4])),
      ...(only.test(IDLE_ROW) ? [await idleRow(say)] : []),
    ].join('\n\n');
  },
  engine: (say, keys) => engineArea(say, keys === '' ? 3_000_000 : Number(keys)),
  size: (say) => sizeArea(say, process.argv.slice(3)),
  secure: (say, rows) => secureArea(say, new RegExp(rows)),
  txn: (say, rows) => txnArea(say, new RegExp(rows), keyCountOf(process.argv[4])),
  queue: (say, rows) => queueArea(say, new RegExp(rows), keyCountOf(process.argv[4])),
  collections: (say) => collectionParts(say, process.argv.slice(3)),
  bulk: (say) => bulkArea(say, process.argv.slice(3)),
  backup: (say, rows) => backupArea(say, new RegExp(rows)),
  watch: watchArea,
  elastic: (say, argument) => {
    if (argument === 'idle') return idleReplicasRow(say);
    if (argument === 'emptied') return emptiedShardRows(say, Number(process.argv[4] ?? 60));
    if (argument === 'splits') return splitRows(say, Number(process.argv[4] ?? 5_000));
    return elasticArea(say, argument === '' ? 1_000 : Number(argument));
  },
  jobs: (say) => jobsArea(say, process.argv.slice(3)),
  overload: (say, rows) => overloadArea(say, new RegExp(rows), process.argv.slice(4).map(Number)[0]),
  planner: (say, shapes) => plannerArea(say, new RegExp(shapes)),
  playground: playgroundArea,
  tracing: tracingArea,
  zones: () => zonesArea(process.argv.slice(3)),
};

async function main(): Promise<void> {
  const [name = '', argument = ''] = process.argv.slice(2);
  const area = AREAS[name];
  if (area === undefined) {
    process.stderr.write(`error: npm run bench -- AREA, with one of: ${Object.keys(AREAS).join(', ')}\n`);
    process.exit(2);
  }
  const stolenBeforeUs = stolenUs();
  const table = await area((text) => process.stderr.write(`${text}\n`), argument);
  process.stdout.write(`${table}\n`);
  const stolen = (stolenUs() - stolenBeforeUs) / (process.uptime() * 1e6 * cpus().length);
  process.stderr.write(`other guests of the host took ${Math.round(100 * stolen)}% of the processor time\n`);
  process.exit(0);
}

main().catch((error: unknown) => {
  process.stderr.write(`error: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
});
