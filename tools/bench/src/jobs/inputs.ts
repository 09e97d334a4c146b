import { createCipheriv } from 'node:crypto';
import { appendFile, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Synod } from '@synod/sdk';

export const FILES = 64;
const VOCABULARY = 200_000;
const WORDS_PER_LINE = 12;
const RECORD_BYTES = 100;
/** Total size of the puts in flight while loading data. Large enough to give each shard full batches. */
const LOAD_INFLIGHT_BYTES = 4e6;
const ORDERS_PER_WRITE = 10_000;
const NEWLINE = 0x0a;
const SPACE = 0x20;

/** Writes text whose word frequencies follow Zipf's law. Every run writes the same bytes. */
export function writeText(folder: string, bytes: number, files = FILES): Promise<void> {
  const random = seededBytes();
  const words = Array.from({ length: VOCABULARY }, (_, rank) => random(3 + (rank % 11)).map(toLetter));
  return writeFiles(folder, files, () => {
    const text = Buffer.alloc(Math.ceil(bytes / files));
    // A word takes at least four bytes with its separator, so each position has a 32-bit draw of its own.
    const draws = random(text.length + 4);
    for (let at = 0, count = 1; at < text.length; count++) {
      const rank = Math.floor(VOCABULARY ** (draws.readUInt32LE(at) / 2 ** 32));
      for (const letter of words[rank] ?? []) text[at++] = letter;
      text[at++] = count % WORDS_PER_LINE === 0 ? NEWLINE : SPACE;
    }
    return text.fill(NEWLINE, text.length - 1);
  });
}

/** Writes lines of 100 random bytes, all printable. Every run writes the same bytes. */
export function writeRecords(folder: string, bytes: number): Promise<void> {
  const random = seededBytes();
  const fileBytes = Math.ceil(bytes / FILES / RECORD_BYTES) * RECORD_BYTES;
  return writeFiles(folder, FILES, () => {
    const text = Buffer.from(random((fileBytes / 4) * 3).toString('base64'));
    for (let at = RECORD_BYTES - 1; at < text.length; at += RECORD_BYTES) text[at] = NEWLINE;
    return text;
  });
}

/** Writes one CSV file of orders in 1,000 cities, with 12 columns. Every tenth row has a quoted field. Every run writes the same bytes. */
export async function writeOrders(file: string, bytes: number): Promise<void> {
  const random = seededBytes();
  const names = (count: number): string[] =>
    Array.from({ length: count }, (_, rank) => Buffer.from(random(5 + (rank % 9)).map(toLetter)).toString());
  const [cities, products] = [names(1_000), names(5_000)];
  const days = Array.from({ length: 365 }, (_, day) => new Date(Date.UTC(2026, 0, day + 1)).toISOString().slice(0, 10));
  await writeFile(file, 'id,placed,customer,city,product,quantity,cents,note,kilos,tax,gift,channel\n');
  for (let id = 0, written = 0; written < bytes;) {
    const draws = random(ORDERS_PER_WRITE * 36);
    let at = 0;
    const below = (bound: number): number => draws.readUInt32LE((at += 4) - 4) % bound;
    let text = '';
    for (let row = 0; row < ORDERS_PER_WRITE; row++) {
      const note = ++id % 10 === 0 ? '"ring twice, then wait"' : 'standard delivery';
      const second = below(86_400);
      const clock = [second / 3_600, (second / 60) % 60, second % 60].map((it) =>
        String(Math.floor(it)).padStart(2, '0'),
      );
      text += `${id},${days[below(365)]} ${clock.join(':')},customer-${below(1e6)},${cities[below(1_000)]},${products[below(5_000)]},${1 + below(9)},${below(1e5)},${note}`;
      text += `,${below(500) / 10},${below(20)},${id % 7 === 0},${id % 3 === 0 ? 'app' : 'web'}\n`;
    }
    await appendFile(file, text);
    written += text.length;
  }
}

/** Copies the text files of a folder into the store. Each value contains whole lines and is about `valueBytes` long. */
export async function storeText(synod: Synod, folder: string, prefix: string, valueBytes: number): Promise<void> {
  const inflight = Math.ceil(LOAD_INFLIGHT_BYTES / valueBytes);
  for (const file of await filesOf(folder)) {
    const text = await readFile(file);
    let next = 0;
    const putValues = async (): Promise<void> => {
      while (next < text.length) {
        const start = next;
        next = text.indexOf(NEWLINE, Math.min(start + valueBytes, text.length) - 1) + 1;
        const key = `${prefix}${path.basename(file)}/${String(start).padStart(10, '0')}`;
        await synod.kv.put(key, text.subarray(start, next));
      }
    };
    await Promise.all(Array.from({ length: inflight }, putValues));
  }
}

/** Returns the paths of a folder's data files, sorted. Leaves out markers such as `_SUCCESS`. */
export async function filesOf(folder: string): Promise<string[]> {
  const names = (await readdir(folder)).filter((name) => name.startsWith('part-'));
  return names.sort().map((name) => path.join(folder, name));
}

async function writeFiles(folder: string, files: number, nextContent: () => Buffer): Promise<void> {
  await mkdir(folder);
  for (let index = 0; index < files; index++)
    await writeFile(path.join(folder, `part-${index}`), nextContent(), { flush: true });
}

/** Returns a fast, deterministic generator of random bytes. The bytes are the keystream of AES-CTR with a fixed key. */
function seededBytes(): (length: number) => Buffer {
  const cipher = createCipheriv('aes-128-ctr', Buffer.alloc(16, 1), Buffer.alloc(16));
  return (length) => cipher.update(Buffer.alloc(length));
}

function toLetter(byte: number): number {
  return 0x61 + (byte % 26);
}
