import type { KeyValue, Synod } from '@synod/sdk';
import type { Sample, Space } from './sample';
import type { Clients } from './sample-cluster';

/** Keys of queues and schedules, and the output of the jobs that were running. Other checks cover them. */
const CHECKED_ELSEWHERE = /^(synod|running)\//;
/** Greatest difference between a deadline and the recorder's estimate of it. */
const DEADLINE_SLACK_MS = 60_000;

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

/** Returns the entries in the form of `Space.keys.values`. */
export function valuesOf(entries: readonly KeyValue[]): Record<string, string> {
  const own = entries.filter(({ key }) => !CHECKED_ELSEWHERE.test(key));
  return Object.fromEntries(own.map(({ keyBytes, bytes }) => [latin1(keyBytes), latin1(bytes)]));
}

export async function expectKeys(synod: Synod, { keys }: Space): Promise<void> {
  const entries = await synod.kv.entries('', { metadata: true }).toArray();
  expect(valuesOf(entries)).toEqual(keys.values);
  const expiring = entries.filter(({ key, expiresAt }) => expiresAt !== undefined && !CHECKED_ELSEWHERE.test(key));
  expect(expiring.map(({ key }) => key)).toEqual(Object.keys(keys.expiresAtMs));
  for (const { key, expiresAt } of expiring)
    expect(Math.abs(Number(expiresAt) - Number(keys.expiresAtMs[key]))).toBeLessThan(DEADLINE_SLACK_MS);
}

/** Compares the records of a collection, and checks its indexes against them. */
export async function expectRecords(synod: Synod, name: string, records: readonly unknown[]): Promise<void> {
  const collection = await synod.collection(name);
  expect(await collection.find({}, { index: 'key' }).toArray()).toEqual(records);
  expect(await collection.check()).toMatchObject({ records: records.length, problems: [] });
}

/** Compares the keys, collections and messages of all namespaces. Changes nothing. */
export async function expectSpaces(clients: Clients, { spaces }: Sample): Promise<void> {
  for (const space of spaces) {
    const synod = await clients.connection(space.namespace);
    await expectKeys(synod, space);
    const collections = Object.entries(space.collections).sort(([a], [b]) => a.localeCompare(b));
    expect(await synod.collections()).toEqual(collections.map(([, { info }]) => info));
    for (const [name, { records }] of collections) await expectRecords(synod, name, records);
    await expectQueues(synod, space);
  }
}

async function expectQueues({ queues }: Synod, { queues: { messages = [], result, limited } }: Space): Promise<void> {
  const stored = await queues.peek('mail');
  expect(stored).toHaveLength(messages.length);
  for (const message of messages) {
    // The lease of the running message has ended in the outage. A restore begins that lease anew.
    const state: unknown = message.state === 'running' ? expect.stringMatching(/^(running|waiting)$/) : message.state;
    expect(stored.find(({ id }) => id === message.id)).toMatchObject({ ...message, state });
  }
  if (result !== undefined) expect(await queues.result('mail', 'done')).toEqual(result);
  if (limited !== undefined) expect(await queues.settings('limited')).toEqual(limited);
}

/** Returns the coordination keys in the form of `Sample.coordination`. */
export async function coordinationOf(clients: Clients): Promise<Sample['coordination']> {
  const keys = await (await clients.connection()).coordination.list('config/');
  return Object.fromEntries(keys.map(({ key, value, modRevision }) => [key, { value, revision: String(modRevision) }]));
}

/** Returns the changes of a watch, up to the batch that brings their number to `count`. */
export async function firstChanges<Change>(
  watch: AsyncIterable<{ readonly changes: readonly Change[] }>,
  count: number,
): Promise<Change[]> {
  const changes: Change[] = [];
  for await (const batch of watch) {
    changes.push(...batch.changes);
    if (changes.length >= count) break;
  }
  return changes;
}
