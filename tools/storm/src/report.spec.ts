import type { Verdict } from '@synod/simulation';
import { optionsOf } from './options';
import { Report } from './report';

/** Returns the report of two rounds, with single spaces in its tables. */
function reportOf(second: Verdict, unfinished?: string): string {
  const report = new Report({ command: 'storm', commit: 'abc', machine: 'small', began: new Date(0) });
  const bank = (outageMs: number) => new Map([['bank', { answers: { yes: 600, no: 2, unknown: 1 }, outageMs }]]);
  report.addFault({ kind: 'kill', what: 'n1', fromMs: 0, untilMs: 1, evidence: 'dead' });
  report.addFault({ kind: 'kill', what: 'n2', fromMs: 0, untilMs: 1, evidence: undefined });
  report.addRound({ verdicts: { total: { verdict: 'legal' } }, recoveryMs: 0 }, bank(2_500));
  report.addRound({ verdicts: { total: second }, recoveryMs: 0 }, bank(1_000));
  return report.markdown(60_000, unfinished).replaceAll(/ +/g, ' ');
}

describe('the report of a storm', () => {
  it('adds up the rounds', () => {
    const report = reportOf({ verdict: 'legal' });
    const rows = ['| kill | 2 | 1 | n1: dead |', '| bank | 1,200 | 4 | 2 | 2.5 s |', '| `total` | 2 of 2 |'];
    for (const text of ['**clean**', ...rows]) expect(report).toContain(text);
  });

  it('names a kind of fault that never shows an effect', () => {
    const report = new Report({ command: 'storm', commit: 'abc', machine: 'small', began: new Date(0) });
    const kill = { kind: 'kill', what: 'n1', fromMs: 0, untilMs: 1 } as const;
    for (let count = 0; count < 5; count++) report.addFault({ ...kill, evidence: undefined });
    expect(report.ineffective).toEqual(['kill']);
    report.addFault({ ...kill, evidence: 'dead' });
    expect(report.ineffective).toEqual([]);
  });

  it('is not clean after an anomaly, an undecided check or an interruption', () => {
    const anomalies = [{ name: 'bank-total', detail: '799 instead of 800', operations: [] }];
    expect(reportOf({ verdict: 'illegal', anomalies })).toMatch(/\*\*violation\*\*.*round 2.*799 instead.*1 of 2/s);
    expect(reportOf({ verdict: 'undecided', reason: 'too many steps' })).toContain('**violation**');
    expect(reportOf({ verdict: 'legal' }, 'interrupted')).toContain('**unfinished** (interrupted)');
  });
});

describe('the command line of a storm', () => {
  it.each([['--minutes=0'], ['--minutes=long'], ['--seed=1.5'], ['--hours=1']])('refuses %s by name', (option) => {
    expect(() => optionsOf([option])).toThrow(option.split('=')[0]);
  });
});
