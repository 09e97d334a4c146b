import { ManualTime } from '@synod/metadata/testing';
import { silentLog, SynodError } from '@synod/runtime';
import { Scrubber } from './scrubber';

const SECOND_US = 1_000_000;
const KEY = Buffer.from('k');

describe('the scrubber', () => {
  const checks: (Buffer | undefined)[] = [];
  const found: string[] = [];
  let time: ManualTime;

  beforeEach(() => {
    checks.length = found.length = 0;
    time = new ManualTime();
  });

  function scrub(answer: () => Buffer | undefined): Scrubber {
    const pass = async (pause: () => Promise<void>, from?: Buffer): Promise<void> => {
      checks.push(from);
      const next = answer();
      if (next !== undefined) await pause().then(() => pass(pause, next));
    };
    const ports = { timers: time, log: silentLog };
    return new Scrubber({
      store: { scrub: pass },
      periodUs: 60 * SECOND_US,
      found: (corruption) => found.push(corruption.message),
      ports,
    });
  }

  it('checks the store part by part, with pauses, and starts again after a period', async () => {
    const answers = [KEY, undefined];
    const scrubber = scrub(() => answers.shift());
    await time.advance(10 * SECOND_US);
    expect(checks).toEqual([undefined]);
    await time.advance(SECOND_US);
    expect(checks).toEqual([undefined, KEY]);
    await time.advance(59 * SECOND_US);
    expect(checks).toHaveLength(2);
    await time.advance(SECOND_US);
    expect(checks).toEqual([undefined, KEY, undefined]);
    scrubber.stop();
    await time.advance(600 * SECOND_US);
    expect(checks).toHaveLength(3);
  });

  it('reports corruption once and stops', async () => {
    scrub(() => {
      throw new SynodError('corrupt', 'page 7 is gone');
    });
    await time.advance(600 * SECOND_US);
    expect(found).toEqual(['page 7 is gone']);
  });

  it('does not report an unreadable page as corruption, and starts again after a period', async () => {
    const scrubber = scrub(() => {
      throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
    });
    await time.advance(150 * SECOND_US);
    scrubber.stop();
    expect(found).toEqual([]);
    expect(checks.length).toBe(3);
  });
});
