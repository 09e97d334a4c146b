// Calls all five services without Synod's SDK: with the shipped .proto files, @grpc/proto-loader and @grpc/grpc-js.
//   npx tsx five-services.ts [PORT-BASE [PROTOS]]      for a cluster of `synod up`, with the same --port-base
import { createHmac, randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { homedir, tmpdir } from 'node:os';
import path from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';

const [portBase = '2379', protos = installedProtos()] = process.argv.slice(2);
const definitions = loadSync(
  [
    'etcdserverpb/rpc.proto',
    'synod/storage/v1/storage.proto',
    'synod/txn/v1/txn.proto',
    'synod/mapreduce/v1/mapreduce.proto',
    'synod/mapreduce/v1/shuffle.proto',
  ],
  // Timestamps have 64 bits, which a JavaScript number cannot hold.
  { includeDirs: [protos], longs: String, enums: String, defaults: true, oneofs: true },
);

const kv = connect('etcdserverpb.KV', 2379);
const storage = connect('synod.storage.v1.Storage', 2500);
const coordinator = connect('synod.txn.v1.TransactionCoordinator', 2700);
const master = connect('synod.mapreduce.v1.MapReduce', 2800);
const worker = connect('synod.mapreduce.v1.Shuffle', 2900);

// consensus: put a key of the coordination store, and read it.
await kv.call('Put', { key: Buffer.from('greeting'), value: Buffer.from('hello') });
const { kvs } = await kv.call<{ kvs: { value: Buffer }[] }>('Range', { key: Buffer.from('greeting') });
console.log(`consensus: ${kvs.map(({ value }) => value.toString()).join()}`);

// txn-coordinator: write two keys of the sharded store in one transaction.
const put = (key: string, value: string) => ({ put: { key: Buffer.from(key), value: Buffer.from(value) } });
const { succeeded } = await coordinator.call<{ succeeded: boolean }>('Execute', {
  then: [put('verse/1', 'to be or not'), put('verse/2', 'to be')],
});
console.log(`txn-coordinator: ${succeeded ? 'committed' : 'a condition failed'}`);

// storage-shard: read one of them. Any storage node answers for any key.
const { value } = await storage.call<{ value?: Buffer }>('Get', { key: Buffer.from('verse/1') });
console.log(`storage-shard: ${value?.toString()}`);

// mapreduce-master: count the words of both values, and follow the job to its end.
const folder = mkdtempSync(path.join(tmpdir(), 'synod-example-'));
const output = path.join(folder, 'counts');
const { jobId } = await master.call<{ jobId: string }>('SubmitJob', {
  requestId: randomUUID(),
  spec: { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', store: { prefix: Buffer.from('verse/') }, output, reducers: 1 },
});
for await (const { job } of master.stream<{ job: { state: string; reason: string } }>('WatchJob', { jobId })) {
  if (job.state === 'JOB_STATE_FAILED') throw new Error(job.reason);
}
const counts = readFileSync(path.join(output, 'part-00000'), 'utf8');
console.log(`mapreduce-master: ${counts.trim().replaceAll('\t', '=').replaceAll('\n', ' ')}`);
rmSync(folder, { recursive: true });

// mapreduce-worker: ask for the output of a map attempt, as a reducer does. No worker has run this attempt.
for await (const { missing } of worker.stream<{ missing: boolean }>('Fetch', { sources: [{ attempt: 'none' }] })) {
  console.log(`mapreduce-worker: the output is ${missing ? 'missing' : 'there'}`);
}

for (const each of [kv, storage, coordinator, master, worker]) each.close();

/** Signs a request. A cluster without users takes a job on files only from the account that runs it. */
function proof(target: string, request: Buffer): string {
  const secret = readFileSync(process.env['SYNOD_SECRET_FILE'] ?? path.join(homedir(), '.synod-secret'), 'utf8').trim();
  const seconds = Math.floor(Date.now() / 1000);
  return `${seconds}.${createHmac('sha256', secret).update(`${target}\n${seconds}\n`).update(request).digest('hex')}`;
}

/** Connects to the first node of a service. @param port default port of that node; `--port-base` moves all ports alike */
function connect(service: string, port: number) {
  const Client = grpc.makeClientConstructor(definitions[service] as ServiceDefinition, service);
  const address = `127.0.0.1:${port + Number(portBase) - 2379}`;
  const client = new Client(address, grpc.credentials.createInsecure());
  const invoke = (method: string, request: object, callback?: grpc.requestCallback<never>): unknown => {
    const metadata = new grpc.Metadata();
    const definition = (definitions[service] as ServiceDefinition)[method]!;
    if (service.endsWith('.MapReduce'))
      metadata.set('synod-proof', proof(address + definition.path, definition.requestSerialize(request)));
    return client[method]?.(request, metadata, { deadline: Date.now() + 60_000 }, ...(callback ? [callback] : []));
  };
  return {
    call: <Response>(method: string, request: object): Promise<Response> =>
      new Promise((resolve, reject) => {
        invoke(method, request, (error, response) => (error ? reject(error) : resolve(response as Response)));
      }),
    stream: <Response>(method: string, request: object) => invoke(method, request) as AsyncIterable<Response>,
    close: () => client.close(),
  };
}

function installedProtos(): string {
  return path.join(path.dirname(createRequire(import.meta.url).resolve('synod/package.json')), 'protos');
}
