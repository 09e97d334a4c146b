import { verdictLines } from '@synod/simulation';
import { LANES } from './faults/schedule';
import type { FaultRecord, RoundResult } from './round';
import type { Tally } from './workloads/tally';

/** Maximum number of lines, and of characters in a line, that the report quotes from a violation. */
const QUOTED = { lines: 12, columns: 300 };

/** Number of injections after which a kind of fault must have shown an effect at least once. */
const TRIES_FOR_EFFECT = 5;

/** Facts that identify a storm. */
export interface Run {
  readonly command: string;
  readonly commit: string;
  readonly machine: string;
  readonly began: Date;
}

type Counted = Pick<Tally, 'answers' | 'outageMs'>;

/** Aggregated results of a storm. Memory use does not grow with the number of rounds. */
export class Report {
  /** Lines that describe the violations. */
  readonly violations: string[] = [];
  rounds = 0;
  private readonly faults = new Map(
    [...LANES.flat(), 'lasting fault'].map((kind) => [kind, { count: 0, measured: 0, example: '' }]),
  );
  private readonly workloads = new Map<string, Counted>();
  /** Number of rounds in which each check passed. */
  readonly passed = new Map<string, number>();
  private recoveryMs = 0;

  constructor(private readonly run: Run) {}

  addFault({ kind, what, evidence }: FaultRecord): void {
    const sums = this.faults.get(kind) ?? { count: 0, measured: 0, example: '' };
    sums.count++;
    if (evidence === undefined) return;
    sums.measured++;
    if (sums.example === '' || what.length < 20) sums.example = `${what}: ${evidence}`;
  }

  addRound({ verdicts, recoveryMs }: RoundResult, tallies: ReadonlyMap<string, Counted>): void {
    this.rounds++;
    this.recoveryMs = Math.max(this.recoveryMs, recoveryMs);
    for (const [name, { answers, outageMs }] of tallies) {
      const sums = this.workloads.get(name) ?? { answers: { yes: 0, no: 0, unknown: 0 }, outageMs: 0 };
      for (const answer of ['yes', 'no', 'unknown'] as const) sums.answers[answer] += answers[answer];
      this.workloads.set(name, { answers: sums.answers, outageMs: Math.max(sums.outageMs, outageMs) });
    }
    for (const [name, verdict] of Object.entries(verdicts)) {
      // A history that the checker cannot decide is not clean either.
      const legal = verdict.verdict === 'legal';
      this.passed.set(name, (this.passed.get(name) ?? 0) + Number(legal));
      if (legal) continue;
      const lines = verdictLines(verdict).join('\n').split('\n').slice(0, QUOTED.lines);
      this.violations.push(
        `${name}, round ${this.rounds}:`,
        ...lines.map((line) => `  ${line.slice(0, QUOTED.columns)}`),
      );
    }
  }

  /** Kinds of faults that were injected often, and never showed an effect. A storm with such faults proves less than it claims. */
  get ineffective(): string[] {
    return [...this.faults].flatMap(([kind, { count, measured }]) =>
      count >= TRIES_FOR_EFFECT && measured === 0 ? [kind] : [],
    );
  }

  /** @param unfinished reason why the storm did not reach its end */
  markdown(elapsedMs: number, unfinished?: string): string {
    const { command, commit, machine, began } = this.run;
    const result = this.violations.length > 0 ? 'violation' : unfinished === undefined ? 'clean' : 'unfinished';
    const faults = [...this.faults].map(([kind, { count, measured, example }]) => [kind, count, measured, example]);
    const workloads = [...this.workloads].map(([name, { answers, outageMs }]) => [
      name,
      ...Object.values(answers),
      seconds(outageMs),
    ]);
    const checks = [...this.passed].map(([name, count]) => [`\`${name}\``, `${count} of ${this.rounds}`]);
    return [
      '# Report of a storm',
      [
        `- Result: **${result}**${unfinished === undefined ? '' : ` (${unfinished})`}`,
        `- Command: \`${command}\``,
        `- Commit: \`${commit}\``,
        `- Machine: ${machine}`,
        `- Start: ${began.toISOString().slice(0, 16).replace('T', ' ')} UTC`,
        `- Duration: ${(elapsedMs / 60_000).toFixed(1)} minutes; rounds: ${this.rounds}`,
        `- Longest recovery after the last fault of a round: ${seconds(this.recoveryMs)}`,
      ].join('\n'),
      ...(this.violations.length > 0 ? ['## Violations', ['```', ...this.violations, '```'].join('\n')] : []),
      '## Faults',
      table(['fault', 'injected', 'effect measured', 'example'], faults),
      '## Operations',
      table(['workload', 'yes', 'no', 'unknown', 'longest outage'], workloads),
      '## Verdicts',
      `${table(['check', 'rounds passed'], checks)}\n`,
    ].join('\n\n');
  }
}

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

/** Returns a Markdown table whose columns line up, so that it is readable in a terminal too. */
function table(head: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const cells = rows.map((row) => row.map((cell) => cell.toLocaleString('en-US')));
  const widths = head.map((title, column) => Math.max(title.length, ...cells.map((row) => row[column]?.length ?? 0)));
  return [head, widths.map((width) => '-'.repeat(width)), ...cells]
    .map((row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`)
    .join('\n');
}
