import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { historyLines, verdictLines } from '@synod/simulation';
import { drawLasting, injectLasting } from './faults/lasting';
import { drawSchedule } from './faults/schedule';
import { Cluster } from './machines/cluster';
import { MACHINES, NODES } from './machines/layout';
import { connectUsers, loginOf } from './machines/users';
import { argumentsOf, type Options } from './options';
import { Report, seconds } from './report';
import { type FaultRecord, patiently, Round, type RoundResult, untilReady } from './round';
import { persist } from './workloads/answers';
import { openAccounts } from './workloads/bank';
import { Load } from './workloads/load';

/** Length of a round's schedule of faults. */
const ROUND_MS = 90_000;
const SPLITS_PER_ROUND = 3;

/** Runs rounds until the time is over or a check fails, and keeps the evidence in a folder. */
export class Storm {
  private readonly cluster: Cluster;
  private readonly report: Report;
  /** Start of the first round. */
  private beganMs: number | undefined;
  /** Round in progress, or the round that failed. */
  private open: { readonly load: Load; readonly schedule: unknown; result?: RoundResult } | undefined;

  constructor(private readonly options: Options) {
    this.cluster = new Cluster(options.folder);
    const git = spawnSync('git', ['describe', '--always', '--dirty', '--exclude=*'], {
      cwd: __dirname,
      encoding: 'utf8',
    });
    this.report = new Report({
      command: `npm run campaign -- storm ${argumentsOf(options).join(' ')}`,
      commit: git.status === 0 ? git.stdout.trim() : 'unknown',
      machine: `${os.availableParallelism()} cores, Linux ${os.release()}, Node ${process.version}`,
      began: new Date(),
    });
  }

  async run(): Promise<void> {
    const { cluster, report } = this;
    const { seed, minutes, sabotage, folder } = this.options;
    this.say(`seed ${seed}, ${minutes} minutes; the report and the logs go to ${folder}`);
    await cluster.create(this.options.roundTripMs);
    cluster.start();
    await untilReady(cluster);
    const connections = await patiently('the users', connectUsers(cluster));
    for (const synod of connections.slice(0, 1))
      await patiently(
        'the accounts',
        persist(() => openAccounts(synod)),
      );
    await patiently('the operator', cluster.operator.replicas());
    this.say(`${NODES.length} nodes are ready on ${MACHINES.length} machines, with mutual TLS and users`);
    this.beganMs = performance.now();
    for (let number = 1; this.elapsedMs < minutes * 60_000; number++) {
      const load = new Load(connections, loginOf(cluster), seed, number);
      const schedule = sabotage ? 'sabotage' : drawSchedule(seed, number, ROUND_MS);
      const lasting = schedule === 'sabotage' ? undefined : drawLasting(seed, number, schedule, this.options.lasting);
      this.open = { load, schedule: lasting === undefined ? schedule : { lasting, lanes: schedule } };
      const round = new Round(cluster, load, (fault) => this.noteFault(fault));
      const [result] = await Promise.all([
        round.run(schedule, lasting && (() => injectLasting(lasting))),
        this.options.splits && this.orderSplits(),
      ]);
      this.open.result = result;
      report.addRound(result, new Map(load.workloads.map(({ name, context }) => [name, context.tally])));
      if (report.violations.length > 0) return;
      this.noteRound(load, result);
      await patiently('the deletion of old keys', load.erase());
      this.open = undefined;
    }
    this.checkEnd();
  }

  /**
   * Writes and prints the report. Returns the exit code.
   * @param unfinished reason why the storm stops early
   */
  conclude(unfinished?: string): number {
    const { folder } = this.options;
    const { violations, passed, rounds } = this.report;
    const markdown = this.report.markdown(this.elapsedMs, unfinished);
    writeFileSync(path.join(folder, 'report.md'), markdown);
    const clean = violations.length === 0 && unfinished === undefined;
    if (!clean) this.keepEvidence();
    const good = [...passed.values()].filter((count) => count === rounds).length;
    const bad = Math.max(passed.size - good + Number(unfinished !== undefined), Number(!clean));
    const kept = clean
      ? 'The report and the logs'
      : 'The report, the logs, and the histories and disks of the last round';
    process.stdout.write(`\n${markdown}\n${kept} are in ${folder}\n${good} passed, ${bad} failed\n`);
    return clean ? 0 : 1;
  }

  private async orderSplits(): Promise<void> {
    for (let count = 0; count < SPLITS_PER_ROUND; count++) {
      await sleep(ROUND_MS / (SPLITS_PER_ROUND + 2));
      const ordered = await patiently('the order to split', this.cluster.operator.split());
      if (ordered !== undefined) this.say(`  ${ordered}`);
    }
  }

  private get elapsedMs(): number {
    return this.beganMs === undefined ? 0 : performance.now() - this.beganMs;
  }

  /**
   * Runs the final checks: no node may have failed since the last round's checks, and each frequently injected kind of fault must have had
   * an effect.
   */
  private checkEnd(): void {
    const { cluster, report } = this;
    for (const [name, verdict] of cluster.processes.flatMap(({ judge }) => Object.entries(judge.check())))
      if (verdict.verdict !== 'legal')
        report.violations.push(`${name}, after the last round:`, ...verdictLines(verdict));
    if (report.ineffective.length > 0) throw new Error(`these faults had no effect: ${report.ineffective.join(', ')}`);
  }

  private keepEvidence(): void {
    if (this.open === undefined) return;
    const { load, schedule, result } = this.open;
    const folder = path.join(this.options.folder, 'last-round');
    mkdirSync(folder);
    const write = (name: string, lines: readonly string[]): void =>
      writeFileSync(path.join(folder, name), `${lines.join('\n')}\n`);
    write('schedule.json', [JSON.stringify(schedule, undefined, 2)]);
    const verdicts = Object.entries(result?.verdicts ?? {});
    write(
      'verdicts.txt',
      verdicts.flatMap(([name, verdict]) => [`== ${name}`, ...verdictLines(verdict)]),
    );
    for (const { name, workload } of load.workloads) write(`${name}.history`, historyLines(workload.operations()));
    // The disks vanish with the namespaces. The nodes must not write during the copy.
    for (const each of this.cluster.processes) each.signal('SIGSTOP');
    const disks = ['-C', this.options.folder, '--exclude=ballast', 'disks'];
    spawnSync('tar', ['--sparse', '-cf', path.join(folder, 'disks.tar'), ...disks], { stdio: 'inherit' });
  }

  private noteFault(fault: FaultRecord): void {
    const { kind, what, fromMs, untilMs, evidence = 'no effect measured' } = fault;
    this.report.addFault(fault);
    const line = `${kind.padEnd(17)} ${seconds(untilMs - fromMs).padStart(6)}  ${what} (${evidence})`;
    this.say(`  ${line}`);
    // Histories count microseconds, and the nodes' logs show the time of day.
    const span = `${Math.round(fromMs * 1_000)}..${Math.round(untilMs * 1_000)}`;
    const time = new Date(performance.timeOrigin + fromMs).toISOString();
    appendFileSync(path.join(this.options.folder, 'faults.log'), `${time} ${span} ${line}\n`);
  }

  private noteRound({ workloads }: Load, { recoveryMs, progressMs }: RoundResult): void {
    const sum = (answer: 'yes' | 'no' | 'unknown'): string =>
      `${workloads.reduce((total, { context }) => total + context.tally.answers[answer], 0)} ${answer}`;
    const answers = [sum('yes'), sum('no'), sum('unknown')].join(', ');
    const progress = progressMs === undefined ? '' : `; progress under the lasting fault after ${seconds(progressMs)}`;
    this.say(`round ${this.report.rounds} is clean: ${answers}${progress}; recovered in ${seconds(recoveryMs)}`);
  }

  private say(line: string): void {
    const whole = Math.floor(this.elapsedMs / 1_000);
    const clock = `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`;
    process.stdout.write(`${clock.padStart(6)} ${line}\n`);
  }
}
