import { appendFileSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { jobKeys, prefixRange } from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import { silentLog, systemTimers } from '@synod/runtime';
import { ConsensusJournal } from './consensus-journal';
import { FencedWriter } from './fenced-writer';
import { FileJournal } from './file-journal';

describe('the journal in the coordination store', () => {
  const time = new ManualTime();
  let coordination: MemoryCoordination;
  beforeEach(() => void (coordination = new MemoryCoordination()));

  function takeOver(): ConsensusJournal {
    coordination.put(jobKeys.epoch, Buffer.alloc(0));
    const [epoch, sequence = 0n] = [jobKeys.epoch, jobKeys.sequence].map((key) => coordination.get(key)?.version);
    const ports = { coordination, clock: time, timers: time, log: silentLog };
    return new ConsensusJournal(coordination, new FencedWriter(ports, Number(epoch), sequence, new AbortController()));
  }
  const storedKeys = async () =>
    (await coordination.range(jobKeys.journal, prefixRange(jobKeys.journal).rangeEnd)).entries.length;

  it('returns more entries than fit on a page, and keeps only the latest chunks of a large entry', async () => {
    const journal = takeOver();
    const entries = new Map(Array.from({ length: 600 }, (_, index) => [`k${index}`, `#${index}`]));
    entries.set('large', '€'.repeat(12_000));
    journal.put('large', 'x'.repeat(99_000));
    for (const [key, value] of entries) journal.put(key, value);
    await time.until(journal.flush());
    expect(await storedKeys()).toBe(600 + 1 + 3);
    expect(await takeOver().load()).toEqual(entries);
  });

  it('never changes a key twice in one transaction', async () => {
    const journal = takeOver();
    const sent = jest.spyOn(coordination, 'transaction');
    for (const key of ['a/1', 'b', 'a/1']) journal.put(key, '');
    journal.erase('a/');
    await time.until(journal.flush());
    expect(sent).toHaveBeenCalledTimes(3);
    expect([...(await takeOver().load()).keys()]).toEqual(['b']);
  });

  it.each(['lost-request', 'lost-reply'] as const)(
    'ignores the late copy of a transaction after a %s',
    async (fate) => {
      const journal = takeOver();
      const sent = jest.spyOn(coordination, 'transaction');
      coordination.fate = () => (sent.mock.calls.length === 1 ? fate : 'answered');
      journal.put('k', 'old');
      journal.put('k', 'new');
      await time.until(journal.flush());
      for (const [request] of sent.mock.calls.slice(0, 1)) await coordination.transaction(request);
      expect((await takeOver().load()).get('k')).toBe('new');
    },
  );

  it('keeps the old entry if a takeover interrupts a large one, and rejects the rest', async () => {
    const zombie = takeOver();
    let transactions = 0;
    coordination.fate = (call) => (call === 'transaction' && ++transactions === 2 ? 'lost-request' : 'answered');
    zombie.put('k', 'old');
    zombie.put('k', 'x'.repeat(1_500_000));
    const flushed = zombie.flush();
    await time.settle();
    const next = takeOver();
    await expect(time.until(flushed)).rejects.toMatchObject({ kind: 'unavailable' });
    expect(await next.load()).toEqual(new Map([['k', 'old']]));
    await time.until(next.flush());
    expect(await storedKeys()).toBe(1);
  });
});

describe('the journal in a file', () => {
  let file: string;
  beforeEach(() => void (file = path.join(mkdtempSync(path.join(tmpdir(), 'synod-journal-')), 'journal')));
  afterEach(() => rmSync(path.dirname(file), { recursive: true }));

  async function restartAndPut(...entries: [string, string][]) {
    const journal = new FileJournal(file, systemTimers);
    const found = Object.fromEntries(await journal.load());
    for (const [key, value] of entries) {
      journal.erase('temporary/');
      journal.put(key, value);
      await journal.flush();
    }
    return found;
  }

  it('survives a torn last line', async () => {
    await restartAndPut(['temporary/a', '1'], ['b', '2\n']);
    appendFileSync(file, '12 [["c"');
    await restartAndPut(['d', '4']);
    expect(await restartAndPut()).toEqual({ b: '2\n', d: '4' });
  });

  it('refuses a corrupt line', async () => {
    writeFileSync(file, '12 []\n');
    await expect(restartAndPut()).rejects.toMatchObject({ kind: 'corrupt' });
  });

  it('does not grow with erased entries', async () => {
    await restartAndPut(
      ...[1, 2, 3, 4, 5].map((index): [string, string] => [`temporary/${index}`, 'x'.repeat(600_000)]),
    );
    expect(statSync(file).size).toBeLessThan(2_000_000);
  });
});
