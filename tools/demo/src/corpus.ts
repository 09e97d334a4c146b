import { copyFile, mkdir, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { isHiddenName } from '@synod/files';
import { SynodError } from '@synod/runtime';
import type { Document } from './sequential-reference';

const TEXT = /\.(md|markdown)$|^(licen[cs]e|copying|notice)/i;

/**
 * Copies text files from one folder to another. Leaves out hidden files and folders, as a job does.
 * @param everything whether to copy all files, not only Markdown and licence files
 * @returns relative paths of the copied files, in byte order
 * @throws {SynodError} `not-found` if `from` is missing or has no such files
 */
export async function collectCorpus(from: string, into: string, everything: boolean): Promise<string[]> {
  let entries;
  try {
    entries = await readdir(from, { recursive: true, withFileTypes: true });
  } catch (error) {
    throw new SynodError('not-found', `the input folder ${from} cannot be read: ${(error as Error).message}`);
  }
  const names = entries
    .filter((entry) => entry.isFile() && (everything || TEXT.test(entry.name)))
    .map((entry) => path.relative(from, path.join(entry.parentPath, entry.name)))
    .filter((name) => !name.split(path.sep).some(isHiddenName))
    .sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  if (names.length === 0) throw new SynodError('not-found', `the input folder ${from} holds no text files`);
  for (const name of names) {
    await mkdir(path.dirname(path.join(into, name)), { recursive: true });
    await copyFile(path.join(from, name), path.join(into, name));
  }
  return names;
}

export async function* readCorpus(folder: string, names: readonly string[]): AsyncGenerator<Document> {
  for (const name of names) yield { name, bytes: await readFile(path.join(folder, name)) };
}

/** Splits a buffer at line ends into pieces of at most `bytesMax` bytes. Cuts a line only if it exceeds that limit. */
export function cutAtLineEnds(bytes: Buffer, bytesMax: number): Buffer[] {
  const pieces: Buffer[] = [];
  for (let start = 0; start < bytes.length;) {
    const whole = Math.min(bytes.length, start + bytesMax);
    const lineEnd = whole === bytes.length ? whole : bytes.lastIndexOf(0x0a, whole - 1) + 1;
    const end = lineEnd > start ? lineEnd : whole;
    pieces.push(bytes.subarray(start, end));
    start = end;
  }
  return pieces.length === 0 ? [bytes] : pieces;
}
