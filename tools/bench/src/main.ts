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
import { IDLE_ROW, idleRow } from './store/idle-row';
import { secureArea } from './store/secure-area';
import { storeArea } from './store/store-area';
import { txnArea } from './store/txn-area';
import { watchArea } from './store/watch-area';
import { tracingArea } from './tracing/area';

/** Benchmarks by name. Each function runs one benchmark and returns a table of results. */
const AREAS: Readonly<Record<string, (say: (text: string) => void, argument: string) => Promise<string>>> = {
  rpc: rpcArea,
  consensus: (say, rows) => consensusArea(say, new RegExp(rows)),
  store: async (say, rows) => {
    if (rows === 'idle') return idleRow(say);
    const only = new RegExp(rows);
    return [await storeArea(say, only, keyCount()), ...(only.test(IDLE_ROW) ? [await idleRow(say)] : [])].join('\n\n');
  },
  engine: (say, keys) => engineArea(say, keys === '' ? 3_000_000 : Number(keys)),
  size: (say) => sizeArea(say, process.argv.slice(3)),
  secure: (say, rows) => secureArea(say, new RegExp(rows)),
  txn: (say, rows) => txnArea(say, new RegExp(rows), keyCount()),
  queue: (say, rows) => queueArea(say, new RegExp(rows), keyCount()),
  watch: watchArea,
  elastic: (say, megabytes) => elasticArea(say, megabytes === '' ? 1_000 : Number(megabytes)),
  jobs: (say) => jobsArea(say, process.argv.slice(3)),
  overload: (say, rows) => overloadArea(say, new RegExp(rows)),
  planner: (say, shapes) => plannerArea(say, new RegExp(shapes)),
  playground: playgroundArea,
  tracing: tracingArea,
};

/** Returns the number of keys that follows the pattern of rows on the command line; undefined for the benchmark's default. */
function keyCount(): number | undefined {
  const text = process.argv[4];
  if (text === undefined) return undefined;
  if (!/^[1-9]\d*000$/.test(text)) throw new Error(`the number of keys is ${text}: give a multiple of 1000`);
  return Number(text);
}

async function main(): Promise<void> {
  const [name = '', argument = ''] = process.argv.slice(2);
  const area = AREAS[name];
  if (area === undefined) {
    process.stderr.write(`error: npm run bench -- AREA, with one of: ${Object.keys(AREAS).join(', ')}\n`);
    process.exit(2);
  }
  const table = await area((text) => process.stderr.write(`${text}\n`), argument);
  process.stdout.write(`${table}\n`);
  process.exit(0);
}

main().catch((error: unknown) => {
  process.stderr.write(`error: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
});
