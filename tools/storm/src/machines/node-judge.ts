import { type Anomaly, type Verdict, verdictOf } from '@synod/simulation';

const NO_SPACE = /ENOSPC|No space left on device/;
/** Errors with which a node reports its damaged store, and waits to repair it. */
const DAMAGE = /"message":"the data folder is corrupt/;
/** Errors with which a storage node reports that a majority has been missing for some time. */
const OUTAGE = /"message":"(the consensus service does not answer|shards have no majority);/;
/** Number of recent log lines to include in the report of an unexpected process exit. */
const LAST_LINES = 30;
/** Maximum number of anomalies of each kind that a node collects. */
const ANOMALIES_MAX = 10;

/**
 * Checks a node's process exits and log output. A process must not log errors, and must not exit unless the storm kills it. There are three
 * exceptions: a process exits if a write fails on a full disk, it reports corruption if the storm has damaged its store, and it reports a
 * missing majority until the cluster has recovered from the faults.
 */
export class NodeJudge {
  /** Number of processes that ended because of a full disk. */
  endsOnFullDisk = 0;
  /** Number of errors with which the node has reported the damage to its store. */
  damageReports = 0;
  private readonly deaths: Anomaly[] = [];
  private readonly errors: Anomaly[] = [];
  private lastLines: string[] = [];
  private killed = false;
  private diskIsFull = false;
  private storeIsDamaged = false;
  private clusterHasFaults = false;
  /** Whether the disk was full at some time in the life of the present process. */
  private metFullDisk = false;

  constructor(private readonly id: string) {}

  started(): void {
    this.lastLines = [];
    this.killed = false;
    this.metFullDisk = this.diskIsFull;
  }

  diskBecame(state: 'full' | 'free'): void {
    this.diskIsFull = state === 'full';
    this.metFullDisk ||= this.diskIsFull;
  }

  storeBecame(state: 'damaged' | 'sound'): void {
    this.storeIsDamaged = state === 'damaged';
  }

  clusterBecame(state: 'faulty' | 'recovered'): void {
    this.clusterHasFaults = state === 'faulty';
  }

  killing(): void {
    this.killed = true;
  }

  logged(line: string): void {
    this.lastLines = [...this.lastLines.slice(1 - LAST_LINES), line];
    if (!line.includes('"level":"error"') || this.blamesFullDisk(line)) return;
    if (this.clusterHasFaults && OUTAGE.test(line)) return;
    if (this.storeIsDamaged && DAMAGE.test(line)) this.damageReports++;
    else this.note(this.errors, 'error-logged', line);
  }

  /** @param how name of the signal, or the exit code in words */
  ended(how: string): void {
    if (this.killed && how === 'SIGKILL') return;
    if (how === 'exit code 1' && this.lastLines.some((line) => this.blamesFullDisk(line))) this.endsOnFullDisk++;
    else
      this.note(
        this.deaths,
        'died-unasked',
        `${how}, after these lines, last first:\n${this.lastLines.toReversed().join('\n')}`,
      );
  }

  check(): Record<'no-process-dies-unasked' | 'no-error-is-logged', Verdict> {
    return { 'no-process-dies-unasked': verdictOf(this.deaths), 'no-error-is-logged': verdictOf(this.errors) };
  }

  private blamesFullDisk(line: string): boolean {
    // A process survives a failure that it logs as a warning. So a warning excuses no later death.
    return this.metFullDisk && NO_SPACE.test(line) && !line.includes('"level":"warn"');
  }

  private note(anomalies: Anomaly[], name: string, text: string): void {
    if (anomalies.length < ANOMALIES_MAX) anomalies.push({ name, detail: `${this.id}: ${text}`, operations: [] });
  }
}
