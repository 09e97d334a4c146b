'use strict';
// Process of `npm run bench -- tracing`: either a cluster or its client, from the build of a given checkout.
// Each message runs a workload (in a client), and gets the processor time and the allocated bytes of this process as the answer.
const path = require('node:path');
const v8 = require('node:v8');

const [checkout, role, ...rest] = process.argv.slice(2);

/** Maximum number of connection attempts. On a busy machine, the first attempts may time out. */
const CONNECTS_MAX = 10;

const WORKLOADS = {
  get: (synod, n) => synod.kv.get(`key/${n % 100}`),
  put: (synod, n) => synod.kv.put(`key/${n % 100}`, 'value'),
  transaction: (synod, n) =>
    synod.transaction(async (tx) => {
      await tx.get(`a/${n % 100}`);
      tx.put(`a/${n % 100}`, 'value');
      tx.put(`b/${n % 100}`, 'value');
    }),
  'coordination put': (synod, n) => synod.coordination.put(`key/${n % 100}`, 'value'),
};

const collections = new v8.GCProfiler();
let freedBytes = 0;

function usage() {
  const { user, system } = process.cpuUsage();
  for (const { beforeGC, afterGC } of collections.stop().statistics)
    freedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  collections.start();
  return { cpuUs: user + system, bytes: freedBytes + v8.getHeapStatistics().used_heap_size };
}

function connect(attempts) {
  const connecting = require(path.join(checkout, 'dist/package/index.cjs')).connect();
  return attempts > 1 ? connecting.catch(() => connect(attempts - 1)) : connecting;
}

function start() {
  if (role === 'client') return connect(CONNECTS_MAX);
  const program = path.join(checkout, 'dist/apps/cli/main.js');
  process.argv = [process.execPath, program, ...rest];
  require(program);
  return undefined;
}

collections.start();
const connection = start();
process.on('disconnect', () => process.exit());
process.on('message', async ({ workload, count = 0 }) => {
  const synod = await connection;
  // On a busy machine, a call may time out. That spoils one turn, which the median ignores.
  for (let n = 0; n < count; n++) await WORKLOADS[workload](synod, n).catch((error) => console.error(error.message));
  process.send(usage());
});
