import { spawn, type ChildProcess } from 'node:child_process';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { SynodError } from '@synod/runtime';
import { cacheScale } from '@synod/service-kit';
import { prepareLogFolder } from './cluster-folder';
import { addressOf, flagsOf, type ClusterPlan, type ProcessPlan } from './cluster-plan';
import { openLogFile } from './log-file';
import { nodeEnvironment, withMemoryShare } from './node-environment';
import { allocatorSettingsOf, nodeFlagsOf } from './node-flags';
import { isReady } from './readiness';

/** Running process of a cluster, with its address and its data folder. */
export interface RunningProcess {
  readonly service: ProcessPlan['service'];
  readonly id: string;
  readonly pid: number;
  readonly address: string;
  readonly dataDir: string;
}

/** Process lifecycle event from a supervisor: a crash, an external stop or a restart. */
export type SupervisorEvent =
  | {
      readonly kind: 'died';
      readonly id: string;
      readonly pid: number;
      readonly cause: string;
      /** Exit code; null if a signal ended the process. */
      readonly code: number | null;
      /** Last error message that the process wrote; undefined if it wrote none. */
      readonly error: string | undefined;
    }
  | { readonly kind: 'stopped'; readonly id: string; readonly pid: number }
  | { readonly kind: 'restarted'; readonly id: string; readonly pid: number };

export interface SupervisorOptions {
  readonly plan: ClusterPlan;
  /** Folder that contains the data folders of all processes, and their logs in `logs/`. */
  readonly folder: string;
  /** Folder that contains the program of each service as `<service>/main.js`. */
  readonly programs: string;
  /** Whether to restart processes that exit on their own. */
  readonly restart: boolean;
  /** Whether to restart also a process that a signal has stopped in good order. A node that its cluster has removed stays stopped. */
  readonly restartStopped?: boolean;
  /** Receiver of each line that a process writes. If it is given, there are no log files. */
  readonly output?: (line: string) => void;
  /** Observer of each line that a process writes. The line still goes to its log file, or to `output`. */
  readonly observe?: (id: string, line: string) => void;
  readonly environment?: Readonly<Record<string, string>>;
  readonly report: (event: SupervisorEvent) => void;
}

/** Pause before a process is restarted. The pause begins at `first` and doubles with each restart, up to `most`. */
const RESTART_PAUSE_MS = { first: 300, most: 5_000 };
/** Uptime after which a process counts as stable, and its restart backoff is reset. */
const STEADY_MS = 10_000;
/** Polling interval for the readiness of a starting process. */
const READY_POLL_MS = 100;
/** Time between SIGTERM and SIGKILL. The whole cluster must stop within 5 s. */
const DRAIN_MS = 4_000;
/** Maximum length of `lastOutput`. */
const LAST_OUTPUT_BYTES = 2_000;

interface Supervised {
  readonly process: ProcessPlan;
  child: ChildProcess | undefined;
  /** Whether the process was stopped deliberately and must not be restarted. */
  stoppedOnPurpose: boolean;
  /** Most recent output of the process, kept for extracting an error message. */
  lastOutput: string;
  /** Whether the process was ready at the last check. */
  wasReady: boolean;
  /** Error message of a process that ended before it was ready. */
  startError: string | undefined;
  restartPauseMs: number;
  startedAtMs: number;
}

/** Starts, watches and stops the processes of a cluster on this machine. Each process writes its output to `logs/<id>.log`. */
export class Supervisor {
  private readonly supervised = new Map<string, Supervised>();
  private currentPlan: ClusterPlan;
  private stopping = false;
  /** Number of pending `ready` calls. */
  private waiters = 0;

  constructor(private readonly options: SupervisorOptions) {
    this.currentPlan = options.plan;
    for (const process of options.plan.processes) this.supervise(process);
  }

  get plan(): ClusterPlan {
    return this.currentPlan;
  }

  /** Switches to a changed plan: starts the added processes, and stops the dropped processes. */
  async replan(plan: ClusterPlan): Promise<void> {
    const added = plan.processes.filter(({ id }) => !this.supervised.has(id));
    const dropped = [...this.supervised.keys()].filter((id) => !plan.processes.some((kept) => kept.id === id));
    this.currentPlan = plan;
    for (const process of added) this.supervise(process);
    await this.start(added.map(({ id }) => id));
    await this.terminate(dropped);
    for (const id of dropped) this.supervised.delete(id);
  }

  /** Starts the processes with the given ids; by default, all processes. Does not wait until they are ready. */
  async start(ids: readonly string[] = [...this.supervised.keys()]): Promise<void> {
    if (this.options.output === undefined) await prepareLogFolder(this.options.folder);
    for (const id of ids) {
      if (this.stopping) return;
      const supervised = this.find(id);
      supervised.stoppedOnPurpose = false;
      if (supervised.child !== undefined) continue;
      supervised.wasReady = false;
      supervised.startError = undefined;
      this.spawn(supervised);
    }
  }

  /**
   * Waits until the processes with the given ids are ready; by default, all processes.
   * @throws {SynodError} `failed-precondition` if a process ends with an error before it is ready
   * @throws {SynodError} `unavailable` if a process is not ready after `timeoutMs`, or can no longer become ready
   */
  async ready(timeoutMs: number, ids: readonly string[] = [...this.supervised.keys()]): Promise<void> {
    this.waiters++;
    try {
      await this.allReady(
        Date.now() + timeoutMs,
        ids.map((id) => this.find(id)),
      );
    } finally {
      this.waiters--;
    }
  }

  private async allReady(deadline: number, wanted: readonly Supervised[]): Promise<void> {
    let waiting = wanted;
    for (;;) {
      await Promise.all(waiting.map(async (one) => (one.wasReady = await isReady(this.plan, one.process))));
      waiting = waiting.filter(({ wasReady }) => !wasReady);
      if (waiting.length === 0) return;
      const refusing = waiting.find(({ startError }) => startError !== undefined);
      if (refusing !== undefined) {
        throw new SynodError('failed-precondition', `${refusing.process.id} does not start: ${refusing.startError}`);
      }
      const dead = waiting.some(
        ({ child, stoppedOnPurpose }) => child === undefined && (stoppedOnPurpose || !this.options.restart),
      );
      if (dead || Date.now() > deadline || this.stopping) throw this.notReady(waiting);
      await pause(READY_POLL_MS);
    }
  }

  private notReady(waiting: readonly Supervised[]): SynodError {
    const names = waiting.map(({ process }) => process.id).join(', ');
    return new SynodError('unavailable', `not ready: ${names}; see ${this.logOf(waiting[0])}`);
  }

  running(): RunningProcess[] {
    return [...this.supervised.values()].flatMap(({ process, child }) =>
      child?.pid === undefined
        ? []
        : [
            {
              service: process.service,
              id: process.id,
              pid: child.pid,
              address: addressOf(process),
              dataDir: this.folderOf(process),
            },
          ],
    );
  }

  /** Kills a process with SIGKILL. The process is not restarted until `start` is called with its id. Resolves when the process has ended. */
  async kill(id: string): Promise<void> {
    const supervised = this.find(id);
    supervised.stoppedOnPurpose = true;
    await this.end(supervised, 'SIGKILL');
  }

  /** Stops the processes with the given ids and starts them again, for example after their programs on disk have changed. */
  async restart(ids: readonly string[]): Promise<void> {
    await this.terminate(ids);
    await this.start(ids);
  }

  /** Stops all processes within 5 s. Sends SIGTERM first, and then SIGKILL to the processes that have not exited in time. */
  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all([...this.supervised.values()].map((supervised) => this.end(supervised, 'SIGTERM')));
  }

  private supervise(process: ProcessPlan): void {
    this.supervised.set(process.id, {
      process,
      child: undefined,
      stoppedOnPurpose: false,
      lastOutput: '',
      wasReady: false,
      startError: undefined,
      restartPauseMs: RESTART_PAUSE_MS.first,
      startedAtMs: 0,
    });
  }

  async terminate(ids: readonly string[]): Promise<void> {
    await Promise.all(
      ids.map((id) => {
        const supervised = this.find(id);
        supervised.stoppedOnPurpose = true;
        return this.end(supervised, 'SIGTERM');
      }),
    );
  }

  private async end(supervised: Supervised, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const { child } = supervised;
    if (child === undefined) return;
    await new Promise<void>((resolve) => {
      const force = setTimeout(() => child.kill('SIGKILL'), DRAIN_MS);
      child.once('close', () => {
        clearTimeout(force);
        resolve();
      });
      child.kill(signal);
    });
  }

  private spawn(supervised: Supervised): void {
    const { process: plan } = supervised;
    const { options } = this;
    const program = path.join(options.programs, plan.service, 'main.js');
    const env = withMemoryShare({ ...nodeEnvironment(), ...options.environment }, this.plan, plan.service);
    const nodeFlags = nodeFlagsOf(plan.service, cacheScale(plan.service, env));
    const pid = String(process.pid);
    const child = spawn(process.execPath, [...nodeFlags, program, ...flagsOf(this.plan, plan, this.folderOf(plan))], {
      // The standard input carries no data. Its end tells the process that the supervisor has exited.
      stdio: 'pipe',
      // Detach the process from the terminal, so that Ctrl-C and the end of the terminal reach only the supervisor. The supervisor then
      // stops the processes in order.
      detached: true,
      env: { ...allocatorSettingsOf(plan.service), ...env, SYNOD_PARENT_PID: pid, SYNOD_PARENT_PIPE: pid },
    });
    supervised.child = child;
    supervised.lastOutput = '';
    supervised.startedAtMs = Date.now();
    const output = options.output ?? linesTo(openLogFile(this.logOf(supervised)));
    for (const stream of [child.stdout, child.stderr]) {
      readLines(stream, (line) => {
        output(line);
        options.observe?.(plan.id, line);
      });
      stream.on('data', (chunk: string) => {
        supervised.lastOutput = (supervised.lastOutput + chunk).slice(-LAST_OUTPUT_BYTES);
      });
    }
    child.once('error', (error) => (supervised.lastOutput = error.message));
    child.once('close', (code, signal) => this.died(supervised, child, code, signal));
  }

  private died(supervised: Supervised, child: ChildProcess, code: number | null, signal: NodeJS.Signals | null): void {
    supervised.child = undefined;
    if (this.stopping || supervised.stoppedOnPurpose) return;
    const { id } = supervised.process;
    const error = lastErrorIn(supervised.lastOutput);
    // Somebody has sent a signal to stop this process. `nx` does so on Ctrl-C: it signals all processes, and not only the supervisor.
    if (code === 0 || signal === 'SIGTERM' || signal === 'SIGINT') {
      // A member that its cluster has removed ends with code 0 and a reason.
      if (this.options.restartStopped === true && error === undefined) return this.restartLater(supervised);
      supervised.stoppedOnPurpose = true;
      if (!supervised.wasReady) supervised.startError = error;
      this.options.report({ kind: 'stopped', id, pid: child.pid ?? 0 });
      return;
    }
    const cause = signal ?? `exit code ${code}`;
    if (signal === null && code !== 0 && !supervised.wasReady) {
      supervised.startError = error ?? `${cause}; see ${this.logOf(supervised)}`;
      // A call of `ready` is in progress and reports the error to its caller.
      if (this.waiters > 0) return;
    }
    this.options.report({ kind: 'died', id, pid: child.pid ?? 0, cause, code, error });
    if (this.options.restart) this.restartLater(supervised);
  }

  private restartLater(supervised: Supervised): void {
    const { id } = supervised.process;
    const { first, most } = RESTART_PAUSE_MS;
    if (Date.now() - supervised.startedAtMs > STEADY_MS) supervised.restartPauseMs = first;
    setTimeout(() => {
      if (this.stopping || supervised.stoppedOnPurpose || supervised.child !== undefined) return;
      this.spawn(supervised);
      this.options.report({ kind: 'restarted', id, pid: this.find(id).child?.pid ?? 0 });
    }, supervised.restartPauseMs);
    supervised.restartPauseMs = Math.min(2 * supervised.restartPauseMs, most);
  }

  private find(id: string): Supervised {
    const supervised = this.supervised.get(id);
    if (supervised === undefined) throw new SynodError('not-found', `the cluster has no process ${id}`);
    return supervised;
  }

  private folderOf(process: ProcessPlan): string {
    return path.join(this.options.folder, process.id);
  }

  private logOf(supervised: Supervised | undefined): string {
    return path.join(this.options.folder, 'logs', `${supervised?.process.id ?? ''}.log`);
  }
}

/** Passes on each line of a stream. Node's `readline` would also cut at U+2028, which a line of JSON may contain. */
function readLines(stream: Readable, receive: (line: string) => void): void {
  let rest = '';
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) receive(line);
  });
  stream.on('end', () => {
    if (rest !== '') receive(rest);
  });
}

function linesTo(stream: NodeJS.WritableStream): (line: string) => void {
  return (line) => void stream.write(`${line}\n`);
}

/** Returns the last error message in the output of a service; undefined if there is none. */
function lastErrorIn(output: string): string | undefined {
  const line = output.split('\n').findLast((each) => each.startsWith('error: '));
  return line?.slice('error: '.length);
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
