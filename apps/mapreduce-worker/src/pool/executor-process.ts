import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { Order } from '@synod/engine';
import { type S3Access, type S3AccessSource, withoutKeys } from '@synod/files';
import { type Log, PRIVATE_FOLDER, type Timers } from '@synod/runtime';
import {
  type ExecutorMessage,
  MESSAGES_FD,
  type ProbeAnswers,
  type ProbeName,
  WATCHDOG_FD,
} from '../executor/channels';
import { FAMILY_VARIABLE, ProcessFamily } from '../executor/process-family';
import { grantOf, type KeysRefused, type Renewal, type S3Grant, usesS3 } from '../executor/s3-grant';
import { removeInBackground } from '../jobs/scratch';
import type { Death } from './supervisor';

export interface ProcessOptions {
  /** Path of the bundled `executor-main.js`. */
  readonly entry: string;
  /** Folder below which each executor gets a folder for temporary files. */
  readonly scratch: string;
  /** Addresses of the consensus members, through which tasks reach the store. */
  readonly consensus: readonly string[];
  /** File with the user name and password for the store. Required if the cluster has authentication enabled. */
  readonly credentialsFile?: string | undefined;
  /** Certificate folder of a secure cluster. An executor reads only the CA certificate from the folder. */
  readonly certsDir?: string | undefined;
  /** Returns the worker's current keys for S3. */
  readonly s3Access?: S3AccessSource;
  readonly heapMb: number;
  /** Variables that user code sees; by default only `PATH` and `NODE_PATH`. The worker's other variables may hold its secrets. */
  readonly environment?: NodeJS.ProcessEnv;
}

export interface ProcessListener {
  receive(message: ExecutorMessage): void;
  /** Called when the process has exited, after its last message. */
  died(death: Death): void;
}

/** Amount of standard error output to keep. It must cover the cause of a crash and the native stack trace that V8 prints afterwards. */
const STDERR_CHARACTERS = 16_384;
/** Maximum time to wait for the last output of a dead executor. A surviving child process could otherwise keep the pipes open forever. */
const DRAIN_US = 1_000_000;
const OOM_SCORE_MAX = 1_000;

/** Child process that runs attempts. When it exits, its descendants are killed and its temporary files are removed. */
export class ExecutorProcess {
  /** Folder for the temporary files of the engine and of user code. */
  readonly folder: string;
  /** Promise that resolves when the process has ended and its descendants are killed. */
  readonly gone: Promise<void>;
  private readonly child: ChildProcess;
  private family: ProcessFamily | undefined;
  /** Probes that the watchdog has not answered yet. */
  private readonly probes = new Map<ProbeName, (value: never) => void>();
  private stderr = '';
  private token: string | undefined;
  private readonly s3Access: ProcessOptions['s3Access'];
  /** Keys for S3 that the executor has received, newest last. */
  private readonly granted: S3Access[] = [];
  /** Latest order, if it uses S3 and has been sent. */
  private s3Order: Order | undefined;

  /** @throws {Error} if the folder cannot be created */
  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log },
    { entry, scratch, consensus, credentialsFile = '', certsDir = '', s3Access, heapMb, environment }: ProcessOptions,
    listener: ProcessListener,
  ) {
    this.s3Access = s3Access;
    const mark = randomUUID();
    this.folder = path.join(scratch, `executor.${mark.slice(0, 8)}`);
    mkdirSync(this.folder, PRIVATE_FOLDER);
    const { PATH, NODE_PATH } = process.env;
    this.child = fork(entry, [consensus.join(','), credentialsFile, certsDir], {
      // This serialization format preserves buffers.
      serialization: 'advanced',
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe', 'pipe', 'pipe', 'ipc'],
      // With `NODE_PATH`, an executor finds the same optional packages as its worker.
      env: { PATH, NODE_PATH, ...environment, TMPDIR: this.folder, [FAMILY_VARIABLE]: mark },
      execArgv: [
        `--max-old-space-size=${heapMb}`,
        // With a small old generation, every few megabytes of new buffers would start a full collection.
        `--initial-old-space-size=${Math.min(128, heapMb >> 2)}`,
        // Records die young, so V8 would never grow the young generation, and would collect it four times as often.
        '--min-semi-space-size=16',
      ],
    });
    if (this.child.pid !== undefined) {
      offerToOomKiller(this.child.pid, ports.log);
      this.family = new ProcessFamily(this.child.pid, mark);
      this.listen(listener);
    }
    this.gone = this.death().then((death) => {
      listener.died(death);
      removeInBackground(this.folder, ports.log);
    });
  }

  send(order: Order): void {
    this.token = order.token;
    this.s3Order = undefined;
    if (!usesS3(order)) return this.post(order);
    void grantOf(this.s3Access).then((grant) => {
      this.s3Order = order;
      this.remember(grant);
      this.post({ ...order, ...grant });
    });
  }

  /**
   * Sends the worker's keys for S3 to the running attempt if they have changed. While the worker gets none, the old keys stay.
   * @param refused keys that S3 has refused. The attempt then waits for an answer, and gets one in any case.
   */
  async renewKeys(refused?: S3Access): Promise<void> {
    const order = this.s3Order;
    if (order === undefined) return;
    const grant = await grantOf(this.s3Access, refused);
    if (this.s3Order === order && (this.remember(grant) || refused !== undefined))
      this.post({ kind: 'keys', ...grant });
  }

  /**
   * Sends a query (probe) to the executor's watchdog thread, and returns the answer. If the same query is still pending from an earlier
   * call, the earlier call's promise never settles.
   */
  probe<Name extends ProbeName>(name: Name): Promise<ProbeAnswers[Name]> {
    if (!this.probes.has(name)) this.pipe(WATCHDOG_FD).write(`${name}\n`);
    return new Promise((resolve) => this.probes.set(name, resolve));
  }

  kill(): void {
    this.family?.killGroup();
  }

  private post(message: (Order & S3Grant) | Renewal): void {
    // A send fails only if the process has died, which the listener learns anyway.
    this.child.send(message, () => undefined);
  }

  /** Returns true if a grant has new keys. */
  private remember({ s3 }: S3Grant): boolean {
    if (s3 === undefined || 'kind' in s3 || isDeepStrictEqual(s3, this.granted.at(-1))) return false;
    this.granted.push(s3);
    return true;
  }

  private listen(listener: ProcessListener): void {
    this.readLines(MESSAGES_FD, (value) => {
      const message = value as ExecutorMessage | KeysRefused;
      if (message.kind === 'keys-refused') void this.renewKeys(this.granted.at(-1));
      else listener.receive(message);
    });
    this.readLines(WATCHDOG_FD, (answer) => {
      const [name, value] = answer as [ProbeName, never];
      this.probes.get(name)?.(value);
      this.probes.delete(name);
    });
    // Only V8, native code and child processes write to these two streams.
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream
        ?.setEncoding('utf8')
        .on('data', (text: string) => listener.receive({ kind: 'print', text: this.redacted(text) }));
    }
    this.child.stderr?.on('data', (text: string) => (this.stderr = (this.stderr + text).slice(-STDERR_CHARACTERS)));
  }

  private readLines(fd: number, receive: (value: object) => void): void {
    const lines = createInterface({ input: this.pipe(fd) });
    // A pipe breaks only if the process has died.
    for (const source of [lines, this.pipe(fd)]) source.on('error', () => this.kill());
    lines.on('line', (line) => {
      const value = parseObject(this.redacted(line));
      if (value !== undefined) receive(value);
    });
  }

  private death(): Promise<Death> {
    return new Promise((resolve) => {
      this.child.on('error', ({ message }) => resolve({ code: null, signal: null, stderr: `Error: ${message}` }));
      this.child.on('close', (code, signal) => resolve({ code, signal, stderr: this.redacted(this.stderr) }));
      this.child.on('exit', () => {
        this.family?.killGroup();
        this.family?.killStrays();
        // The system may now reuse the process id.
        this.family = undefined;
        const cancel = this.ports.timers.after(DRAIN_US, () => this.child.stdio.forEach((pipe) => pipe?.destroy()));
        void this.gone.then(cancel);
      });
    });
  }

  private pipe(fd: number): Duplex {
    return this.child.stdio[fd] as Duplex;
  }

  /** Removes the job's token and the keys for S3 from text that the executor has produced, because that text is shown in logs and to clients. */
  private redacted(text: string): string {
    const rest = this.token === undefined ? text : text.replaceAll(this.token, '[token]');
    return this.granted.reduce(withoutKeys, rest);
  }
}

/**
 * Makes Linux end this process and its descendants first when memory runs out. By size alone it might choose a storage node, whereas a task
 * only runs again. Raising the score needs no privilege.
 */
function offerToOomKiller(pid: number, log: Log): void {
  if (process.platform !== 'linux') return;
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, String(OOM_SCORE_MAX));
  } catch (error) {
    log.warn('if memory runs out, the kernel may end a node before this executor', { error: String(error) });
  }
}

/** Parses a line of JSON. Returns undefined if the line is invalid, for example because the executor died while writing it. */
function parseObject(line: string): object | undefined {
  try {
    return Object(JSON.parse(line)) as object;
  } catch {
    return undefined;
  }
}
