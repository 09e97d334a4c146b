import { stringifyRecord } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type JobOutput, type JobStatus, openClient, outputOf, resultsOf, type Synod } from '@synod/sdk';
import { escapeBytes } from '../format';
import type { Target } from '../session';
import { print } from '../terminal';

const NEWLINE = 0x0a;

/**
 * Prints the output of a job: the bytes of its files, or the present content of its prefix or collection.
 * @param stage stage of a pipeline whose output is wanted
 * @throws {SynodError} `failed-precondition` if the job has not succeeded
 */
export async function printResults(whole: JobStatus, target: Target, stage?: string): Promise<void> {
  const job = outputOf(whole, stage);
  const [, place, name = ''] = /^(store|collection):(.*)$/s.exec(job.output) ?? [];
  if (place === undefined) return printFiles(job);
  if (job.state !== 'succeeded')
    throw new SynodError('failed-precondition', `job ${job.jobId} has no complete results; its state is ${job.state}`);
  // The master sends the prefix as text, in which U+FFFD replaces invalid bytes.
  if (name.includes('\ufffd'))
    throw new SynodError(
      'failed-precondition',
      `the prefix of job ${job.jobId} is no text; list its keys with the SDK`,
    );
  // The id of a job works in every namespace, so the job's namespace may differ from the command's.
  const client = await openClient({ ...target, namespace: whole.namespace || undefined });
  await (place === 'store' ? printKeys(client, name) : printRecords(client, name)).finally(() => client.close());
}

/** Prints keys without their prefix, so that the lines equal those of an output folder. */
async function printKeys({ kv }: Synod, prefix: string): Promise<void> {
  const start = Buffer.byteLength(prefix);
  for await (const { keyBytes, bytes } of kv.entries(prefix))
    await print(`${escapeBytes(keyBytes.subarray(start))}\t${escapeBytes(bytes)}\n`);
}

async function printRecords(synod: Synod, name: string): Promise<void> {
  const collection = await synod.collection(name);
  for await (const { record } of collection.find({}, { index: 'key' }).entries())
    await print(`${stringifyRecord(record)}\n`);
}

async function printFiles(job: JobOutput): Promise<void> {
  const files = await resultsOf(job);
  const { isTTY } = process.stdout;
  const binary = files.find(({ name }) => /\.(gz|parquet)$/.test(name));
  if (binary !== undefined && isTTY)
    throw new SynodError('failed-precondition', `${binary.name} is no text; send the output to a file or a pipe`);
  if (files.length > 1 && binary?.name.endsWith('.parquet') === true)
    throw new SynodError(
      'failed-precondition',
      'several Parquet files cannot be joined; read the folder, or run the job with --reducers 1',
    );
  for (const file of files)
    for await (const bytes of isTTY ? wholeLines(file.stream()) : file.stream()) await print(bytes);
}

/** Yields a stream in pieces that end with a line. A terminal would show the halves of a divided character as invalid bytes. */
export async function* wholeLines(pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<Buffer> {
  let held: Uint8Array[] = [];
  for await (const piece of pieces) {
    const end = piece.lastIndexOf(NEWLINE) + 1;
    if (end > 0) {
      yield Buffer.concat([...held, piece.subarray(0, end)]);
      held = [];
    }
    held.push(piece.subarray(end));
  }
  yield Buffer.concat(held);
}
