import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { builtProgram, eventually, freePorts, LoggedProcess } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { GrpcChannels, proveOwner } from '@synod/rpc';
import { systemTimers } from '@synod/runtime';
import { FileJournal } from '../src/journal/file-journal';

const { GetJob, SubmitJob } = serviceDefinition('synod.mapreduce.v1.MapReduce');
const JOB_ID = 'count-17f678634e';
/** Folder in which the sample was written. The journal names the job's input and output by absolute paths. */
const ORIGIN = '/tmp/synod-kept-job';

const folder = mkdtempSync(path.join(tmpdir(), 'synod-kept-'));
const channels = new GrpcChannels();
const processes: LoggedProcess[] = [];
let address: string;

afterAll(async () => {
  await Promise.all(processes.map((each) => each.end('SIGTERM')));
  channels.close();
  rmSync(folder, { recursive: true });
});

function start(app: string, name: string, flags: readonly string[]): void {
  const own = ['--node-id', name, '--data-dir', path.join(folder, name), '--http-listen', '127.0.0.1:0'];
  processes.push(new LoggedProcess(name, { program: builtProgram(app), flags: [...own, ...flags] }));
}

async function unpack(): Promise<void> {
  execFileSync('tar', ['-xzf', path.join(__dirname, '../testdata/running-job.tar.gz'), '-C', folder]);
  const journal = new FileJournal(path.join(folder, 'm1/journal'), systemTimers);
  // The splits name their folder in Base64.
  const encoded = (root: string): string => Buffer.from(`${root}/in/`).toString('base64');
  for (const [key, value] of await journal.load())
    journal.put(key, value.replaceAll(ORIGIN, folder).replaceAll(encoded(ORIGIN), encoded(folder)));
  await journal.flush();
}

// The master runs without `--consensus`, and so has its journal in its data folder.
beforeAll(async () => {
  await unpack();
  address = `127.0.0.1:${(await freePorts(1))[0]}`;
  start('mapreduce-master', 'm1', ['--listen', address]);
  start('mapreduce-worker', 'w2', ['--listen', '127.0.0.1:0', '--masters', address, '--slots', '1']);
});

it('a job that was running under an earlier release finishes with the right output', async () => {
  const job = await eventually('the end of the job', async () => {
    const answer = await channels
      .callUnary(
        address,
        GetJob,
        { jobId: JOB_ID },
        { deadlineMs: 30_000, metadata: proveOwner(address, GetJob, { jobId: JOB_ID }) },
      )
      .catch(() => undefined);
    return /SUCCEEDED|FAILED/.test(answer?.job?.state ?? '') && answer?.job;
  });
  expect(job).toMatchObject({ state: 'JOB_STATE_SUCCEEDED', epoch: '2', mapsRerun: 3, counters: { lines: '1512' } });
  const output = path.join(folder, 'out');
  const lines = readdirSync(output).flatMap((part) =>
    readFileSync(path.join(output, part), 'utf8').split('\n').slice(0, -1),
  );
  // Each of the six input files has the line `all` 250 times, and its own word twice.
  expect(lines.sort()).toEqual(['all\t1500', ...[0, 1, 2, 3, 4, 5].map((index) => `word-${index}\t2`)]);
});

it('a master without a cluster refuses input from the store', async () => {
  await processes[0]?.logged('"message":"ready"');
  const spec = { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', store: {}, output: path.join(folder, 'refused') } as const;
  const request = { requestId: 'refused', spec };
  const metadata = proveOwner(address, SubmitJob, request);
  const submitted = channels.callUnary(address, SubmitJob, request, { deadlineMs: 30_000, metadata });
  await expect(submitted).rejects.toMatchObject({
    kind: 'failed-precondition',
    message: expect.stringContaining('without --consensus') as string,
  });
});
