// A job cannot answer its client, so rows that will be printed pass through a place of their own. The client copies them, and removes
// that place before it prints. A slow reader, a closed pipe or Ctrl-C then leaves nothing in the cluster.
import { randomUUID } from 'node:crypto';
import { open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Client, type JobStatus, resultsOf } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { wholeLines } from '../jobs/job-results';
import { SYNOD } from '../terminal';
import { placeOf, type QueryOutput } from './sql-arguments';

/** Default place. Unlike a folder, the store can be reached from every machine. */
export const VIA = 'store:synod-sql/';
const NEWLINE = Buffer.from('\n');
const WRITE_ROWS = 256;

export function newPassage(via: string = VIA): QueryOutput {
  const stored = placeOf(via);
  if (stored && 'store' in stored) return { store: `${stored.store}${randomUUID()}/` };
  if (stored || via === '' || via.includes('://')) throw new UsageError('--via takes store:PREFIX or a local folder');
  return { folder: path.resolve(via, `synod-sql-${randomUUID()}`), format: 'text' };
}

/** Copies the rows of a finished query into a file without a name, and returns its lines of JSON. */
export async function fetchRows(
  client: Client,
  job: JobStatus,
  passage: QueryOutput,
  signal: AbortSignal,
): Promise<AsyncIterable<string>> {
  const name = path.join(tmpdir(), `synod-sql-${randomUUID()}.jsonl`);
  const file = await open(name, 'wx+', 0o600);
  try {
    await rm(name);
    for await (const piece of piecesOf(client, job, passage)) {
      signal.throwIfAborted();
      await file.writeFile(piece);
    }
  } catch (error) {
    await file.close();
    throw error;
  }
  return linesOf(file.createReadStream({ start: 0 }));
}

/** Removes the place of a query's rows. Returns the error with which the command must end if they may remain. */
export async function removeRows({ kv }: Client, passage: QueryOutput): Promise<Error | undefined> {
  try {
    if ('store' in passage) await kv.deleteRange({ prefix: passage.store });
    if ('folder' in passage) await rm(passage.folder, { recursive: true, force: true });
    return undefined;
  } catch (cause) {
    const remedy =
      'store' in passage ? `remove them with "${SYNOD} kv del-range ${passage.store}"` : 'remove that folder';
    const message = `the rows of the query may remain in ${Object.values(passage)[0]}: ${(cause as Error).message}; ${remedy}`;
    return new Error(message, { cause });
  }
}

async function* piecesOf({ kv }: Client, job: JobStatus, passage: QueryOutput): AsyncGenerator<Uint8Array> {
  if ('folder' in passage) for (const file of await resultsOf({ ...job, output: passage.folder })) yield* file.stream();
  if (!('store' in passage)) return;
  const held: Uint8Array[] = [];
  for await (const { bytes } of kv.entries(passage.store))
    if (held.push(bytes, NEWLINE) >= 2 * WRITE_ROWS) yield Buffer.concat(held.splice(0));
  yield Buffer.concat(held);
}

async function* linesOf(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  for await (const lines of wholeLines(pieces)) yield* lines.toString().split('\n').slice(0, -1);
}
