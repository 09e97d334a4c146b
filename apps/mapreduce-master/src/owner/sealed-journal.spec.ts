import { readFileSync } from 'node:fs';
import path from 'node:path';
import { OwnerSecret } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import type { Owner } from '@synod/service-kit';
import { SealedJournal } from './sealed-journal';

const secret = new OwnerSecret('a'.repeat(64), 'own');
const OWNER = { secret, isRequired: true };
let stored: Map<string, string>;
beforeEach(() => void (stored = new Map()));

function journalOf(owner: Owner | undefined, dropSealedJobs = false): SealedJournal {
  return new SealedJournal(
    { log: silentLog, owner, dropSealedJobs, formerSecrets: () => [secret] },
    {
      load: () => Promise.resolve(new Map(stored)),
      put: (key, value) => void stored.set(key, value),
      erase: (prefix) =>
        [...stored.keys()].filter((key) => key.startsWith(prefix)).forEach((key) => stored.delete(key)),
      flush: () => Promise.resolve(),
    },
  );
}

it('a master drops entries that are plain, moved, or sealed with another secret', async () => {
  journalOf(OWNER).put('job/own', 'private');
  journalOf({ ...OWNER, secret: new OwnerSecret('b', '') }).put('other', '{}');
  stored.set('job/', '{}').set('moved', stored.get('job/own')!);
  expect([...stored.values()].join()).not.toContain('private');
  expect([...(await journalOf(OWNER).load())]).toEqual([['job/own', 'private']]);
  expect([...stored.keys()]).toEqual(['job/own']);
});

it('entries stay plain during an upgrade, and are sealed before the mark at its end', async () => {
  stored.set('old', '1').set('ended', '2');
  const journal = journalOf({ secret, isRequired: false });
  await journal.load();
  journal.put('new', '3');
  journal.erase('ended');
  expect(Object.fromEntries(stored)).toEqual({ old: '1', new: '3' });
  await journal.finishUpgrade();
  expect([...stored.keys()]).toEqual(['old', 'new', 'sealed']);
  expect(Object.fromEntries(await journalOf(OWNER).load())).toEqual({ old: '1', new: '3' });
});

it('a cluster that becomes secure keeps the jobs of format 1', async () => {
  const sample = readFileSync(path.join(__dirname, '../../testdata/sealed-journal-1.jsonl'), 'utf8');
  stored.set(...(JSON.parse(sample) as [string, string]));
  const plain = [['scheduler/roster', '{"kind":"roster","workers":[]}']];
  expect([...(await journalOf(undefined).load())]).toEqual(plain);
  expect([...stored]).toEqual(plain);
});

it('only unfinished jobs in a journal that does not open at all stop a master', () => {
  const former = journalOf({ ...OWNER, secret: new OwnerSecret('b', '') });
  former.put('scheduler/ended/old-1/view', '{}');
  expect(journalOf(OWNER).refusalOf(stored)).toBeUndefined();
  former.put('scheduler/running/count-1/submitted', '{}');
  for (const owner of [OWNER, undefined])
    expect(journalOf(owner).refusalOf(stored)?.message).toContain('such as count-1,');
  expect(journalOf(OWNER, true).refusalOf(stored)).toBeUndefined();
  journalOf(OWNER).put('scheduler/roster', '{}');
  expect(journalOf(OWNER).refusalOf(stored)).toBeUndefined();
});
