import { VALUE_BYTES_MAX } from '@synod/messages';
import { type ErrorKind, SynodError } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { cutAtLineEnds, readCorpus } from './corpus';
import { Latencies, rounded, speed } from './latencies';
import type { Report } from './report';
import type { Document } from './sequential-reference';

const AT_ONCE = 32;
const PREFIX = 'doc/';
/** Transient error kinds that can occur on a busy machine. The demo retries writes that fail with them. */
const PASSING: readonly ErrorKind[] = ['outcome-unknown', 'unavailable', 'overloaded'];
const TRIES_MAX = 5;

/** Puts every file into the store, then reads all of them back from one snapshot. Returns the expected content of the store. */
export async function loadText(
  report: Report,
  client: Client,
  corpus: { readonly folder: string; readonly names: readonly string[] },
): Promise<{ stored: Document[]; figures: Record<string, number | string> }> {
  const stored: Document[] = [];
  for await (const { name, bytes } of readCorpus(corpus.folder, corpus.names)) {
    const pieces = cutAtLineEnds(bytes, VALUE_BYTES_MAX);
    for (const [index, piece] of pieces.entries()) {
      stored.push({
        name: `${PREFIX}${name}${pieces.length === 1 ? '' : `#${String(index).padStart(5, '0')}`}`,
        bytes: piece,
      });
    }
  }
  const latencies = new Latencies();
  const startedAt = performance.now();
  let next = 0;
  let done = 0;
  const writing = Promise.all(
    Array.from({ length: AT_ONCE }, async () => {
      for (let document = stored[next++]; document !== undefined; document = stored[next++]) {
        const { name, bytes } = document;
        await latencies.time(() => write(client, name, bytes));
        done++;
      }
    }),
  );
  const total = stored.length;
  await report.during(writing, () => ({ done, total, text: `${done} of ${total} documents` }));
  const figures = latencies.figures(startedAt);
  const megabytes = stored.reduce((sum, { bytes }) => sum + bytes.length, 0) / 1e6;

  await checkDocuments(report, 'load: every document reads back as it was written', client, stored);
  report.say(`${total} documents with ${megabytes.toFixed(1)} MB: ${speed(figures)}.`);
  return { stored, figures: { documents: total, megabytes: rounded(megabytes), ...figures } };
}

/** Checks that the keys with a prefix hold exactly the given documents. */
export async function checkDocuments(
  report: Report,
  check: string,
  client: Client,
  documents: readonly Document[],
  prefix = PREFIX,
): Promise<void> {
  const expected = new Map(documents.map(({ name, bytes }) => [name, bytes]));
  let wrong = 0;
  for await (const { key, bytes } of client.kv.entries(prefix)) {
    if (expected.get(key)?.equals(bytes) !== true) wrong++;
    expected.delete(key);
  }
  const detail = `${documents.length} documents; ${wrong} differ, ${expected.size} missing`;
  report.check(check, wrong === 0 && expected.size === 0, detail);
}

/** Retries a write until it is acknowledged. Retries are safe, because the key has no other writer. */
export async function write(client: Client, name: string, bytes: Buffer): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      await client.kv.put(name, bytes);
      return;
    } catch (error) {
      const passing = error instanceof SynodError && PASSING.includes(error.kind);
      if (!passing || tries === TRIES_MAX) throw error;
    }
  }
}
