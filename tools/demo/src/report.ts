import { rounded } from './latencies';
import type { Progress, Screen } from './screen';
import { type Chapter, NEXT, NEXT_COMMAND } from './story';

/** Result of one of the demo's checks, including the observed value. */
export interface Check {
  readonly name: string;
  readonly ok: boolean;
  readonly detail: string;
}

/** Name, duration and measurements of one phase of the demo. */
export interface Phase {
  readonly name: string;
  readonly seconds: number;
  readonly [figure: string]: number | string;
}

/** Collects the demo's check results and measurements, and prints its progress. */
export class Report {
  readonly checks: Check[] = [];
  readonly phases: Phase[] = [];
  /** Observed effects of killing each process, by process id. */
  private readonly kills = new Map<string, string[]>();

  constructor(private readonly screen: Screen) {}

  /** Prints an indented progress message. */
  say(text: string): void {
    this.screen.print(`  ${text}`);
  }

  /** Shows a live progress line until `work` settles. */
  during<T>(work: Promise<T>, progress: () => Progress): Promise<T> {
    return this.screen.during(work, progress);
  }

  /** Prints that the demo has killed the process `id`. */
  killed(id: string, when: string): void {
    this.kills.set(id, []);
    this.say(`${this.screen.colors.yellow(`Killed ${id}`)} ${when}`);
  }

  /** Prints an observed effect of killing a process, and records it for the final summary. */
  consequence(id: string, text: string): void {
    this.kills.get(id)?.push(text);
    this.say(`→ ${text}`);
  }

  check(name: string, ok: boolean, detail: string): void {
    const check = { name, ok, detail };
    this.checks.push(check);
    // The heading above has named the area already.
    if (ok) this.say(`${this.screen.colors.green('✓')} ${name.replace(/^\w+: /, '')}`);
    else this.say(this.failure(check));
  }

  /**
   * Runs one phase of the demo and measures its duration.
   * @param run performs the phase and returns its statistics
   */
  async phase({ name, introduction }: Chapter, run: () => Promise<Record<string, number | string>>): Promise<void> {
    this.screen.print(`\n${this.screen.colors.bold(`${this.phases.length + 1}. ${name}`)}`);
    this.screen.print(introduction.trim().replaceAll(/^/gm, '  '));
    const startedAt = performance.now();
    const figures = await run();
    const seconds = rounded((performance.now() - startedAt) / 1000);
    this.phases.push({ name, seconds, ...figures });
  }

  get ok(): boolean {
    return this.checks.length > 0 && this.checks.every((check) => check.ok);
  }

  /** Prints the demo's summary: the check results, the effects of each process kill, and a command to try next. */
  summary(): void {
    const { bold, cyan, green, red } = this.screen.colors;
    const failed = this.checks.filter(({ ok }) => !ok);
    const { length } = this.checks;
    const verdict = this.ok ? green(`All ${length} checks hold.`) : red(`${failed.length} of ${length} checks FAILED.`);
    this.screen.print(`\n${bold(verdict)}`);
    for (const check of failed) this.say(this.failure(check));
    if (this.kills.size > 0) this.screen.print('\nKilled while the cluster worked:');
    for (const [id, consequences] of this.kills) this.say(`${id.padEnd(20)}${consequences.join(', ')}`);
    if (this.ok) this.screen.print(`\n${NEXT}\n  ${cyan(NEXT_COMMAND)}`);
  }

  private failure({ name, detail }: Check): string {
    return `${this.screen.colors.red(`✗ FAILED ${name}`)}: ${detail}`;
  }
}
