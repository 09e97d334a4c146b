import { ManualTime } from '@synod/metadata/testing';
import { silentLog, SynodError } from '@synod/runtime';
import { OutageLog } from './outage-log';

/** Returns the errors that a node logs during an outage of the given length. */
async function logged(seconds: number, outage: 'shards' | 'consensus' | 'none'): Promise<string[]> {
  const time = new ManualTime();
  const lines: string[] = [];
  const log = { ...silentLog, error: (line: string) => void lines.push(line) };
  const range = async () => {
    if (outage === 'consensus') throw new SynodError('unavailable', 'no leader');
    return { entries: [], revision: 1n, more: false, count: 0 };
  };
  const outages = new OutageLog({ timers: time, log, coordination: { range } }, () => (outage === 'shards' ? 4 : 0));
  outages.start();
  await time.until(new Promise<void>((resolve) => time.after(seconds * 1_000_000, resolve)));
  outages.stop();
  return lines;
}

it.each([
  ['shards', /^shards have no majority.*synod backup save FOLDER --data-dir/],
  ['consensus', /^the consensus service does not answer.*synod backup save FOLDER --data-dir/],
] as const)('a lasting outage of %s is logged once, with the command', async (outage, line) => {
  expect(await logged(11, outage)).toEqual([]);
  expect(await logged(31, outage)).toEqual([expect.stringMatching(line)]);
});

it('a working node logs nothing', async () => {
  expect(await logged(31, 'none')).toEqual([]);
});
