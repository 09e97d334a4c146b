import { Worker } from 'node:worker_threads';

/** Limits on one case. */
export interface Limits {
  /** Processor time of a case, and also the time that it may wait while the event loop turns. */
  readonly timeMs: number;
  readonly memoryBytes: number;
}

const POLL_MS = 20;
const LABEL_BYTES = 4_096;

const THREAD = `
const { counter, label, timeMs, memoryBytes } = require('node:worker_threads').workerData;
let first;
setInterval(() => {
  const before = Atomics.load(counter, 0);
  const now = { ms: process.cpuUsage().user / 1000, bytes: process.memoryUsage.rss(), count: Atomics.load(counter, 0) };
  if (now.count !== before) return;
  if (now.count !== first?.count) first = now;
  const problem = now.ms - first.ms > timeMs ? 'hangs' : now.bytes - first.bytes > memoryBytes ? 'takes too much memory' : '';
  if (problem === '') return;
  try {
    require('node:fs').writeSync(2, 'the parser ' + problem + '\\n' + Buffer.from(label).toString().split('\\0')[0] + '\\n');
  } finally {
    process.kill(process.pid, 'SIGKILL');
  }
}, ${POLL_MS});
`;

/**
 * Detector of cases that never end. No timer fires during a synchronous loop, so a thread watches the process, prints the case's label and
 * kills the process. It counts processor time and turns of the event loop, because a busy machine stretches neither.
 */
export class Watchdog {
  /** Promise that resolves if a case waits without end. */
  readonly stalled: Promise<void>;
  private readonly counter = new Int32Array(new SharedArrayBuffer(4));
  private readonly label = Buffer.from(new SharedArrayBuffer(LABEL_BYTES));
  private readonly thread: Worker;
  private timer: NodeJS.Timeout | undefined;
  private polls = 0;

  constructor(limits: Limits) {
    const { counter, label } = this;
    this.thread = new Worker(THREAD, { eval: true, execArgv: [], workerData: { counter, label, ...limits } });
    this.stalled = new Promise((resolve) => {
      this.timer = setInterval(() => {
        if (++this.polls * POLL_MS > limits.timeMs) resolve();
      }, POLL_MS);
    });
  }

  /** Starts the limits anew for the next case. */
  begin(label: string): void {
    Atomics.add(this.counter, 0, 1);
    this.label.write(`${label}\0`);
    this.polls = 0;
  }

  async stop(): Promise<void> {
    clearInterval(this.timer);
    await this.thread.terminate();
  }
}
