import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { connect as connectSocket } from 'node:net';
import path from 'node:path';
import type { Synod } from '@synod/sdk';

/** Flags of a secure cluster with one node of each service, and with followers in the consensus group. */
export const OBSERVED = ['--secure', '--storage', '1', '--coordinators', '1', '--masters', '1', '--workers', '1'];

/** Reads one key and writes keys of several shards, so that the commit needs a coordinator. */
export function transfer(synod: Synod): Promise<void> {
  return synod.transaction(async (tx) => {
    await tx.get('account/a');
    for (const name of 'abcd') tx.put(`account/${name}`, 'secret-value');
  });
}

/** Runs a job that counts the words of a small file into the store, and waits until it ends. */
export async function countWords(synod: Synod, parent: string): Promise<void> {
  const folder = mkdtempSync(path.join(parent, 'job-'));
  const input = path.join(folder, 'words.txt');
  writeFileSync(input, 'to be or not to be\n');
  const job = await synod.jobs.run('wordcount', { input, output: `store:counts/${path.basename(folder)}/` });
  expect((await job.done()).state).toBe('succeeded');
}

/** Sends plain text to a TLS port, so that the node counts a refusal. */
export async function getRefused(address: string): Promise<void> {
  const [host = '', port] = address.split(':');
  const socket = connectSocket(Number(port), host).end('GET / HTTP/1.1\r\n\r\n').resume();
  await once(socket, 'close').catch(() => undefined);
}
