import { NODES } from '../machines/layout';
import { argumentsOf, optionsOf } from '../options';
import { drawLasting, LASTING_KINDS } from './lasting';
import { drawSchedule } from './schedule';

const ROUNDS = Array.from({ length: 60 }, (_, index) => index + 1);
const lanesOf = (round: number) => drawSchedule(7, round, 90_000);

describe('a lasting fault', () => {
  it('comes in every third round, and in every kind', () => {
    const kinds = ROUNDS.flatMap((round) => drawLasting(7, round, lanesOf(round))?.kind ?? []);
    expect([kinds.length, new Set(kinds)]).toEqual([20, new Set(LASTING_KINDS)]);
  });

  it('comes in every round on request, and hits the machine with the damaged store', () => {
    for (const round of ROUNDS) {
      const lanes = lanesOf(round);
      const { kind, machine, other } = drawLasting(7, round, lanes, 'reset') ?? {};
      const damaged = NODES.filter(({ id }) => JSON.stringify(lanes.at(-1)).includes(id));
      expect([kind, damaged.map((node) => node.machine)]).toEqual(['reset', [machine]]);
      expect(other).not.toBe(machine);
    }
  });

  it('is part of the command that repeats a storm, and a wrong kind is refused', () => {
    expect(argumentsOf(optionsOf(['--lasting', 'one-way'])).join(' ')).toContain('--lasting one-way');
    expect(() => optionsOf(['--lasting', 'rain'])).toThrow('--lasting is "rain"; give one of any, link,');
  });
});
