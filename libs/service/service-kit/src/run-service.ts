import { InvariantViolation } from '@synod/invariant';
import { NodeRemoved, SynodError } from '@synod/runtime';
import { type ConfigSources, InfoRequested } from './config';
import { UsageError } from './usage-error';

/** Polling interval for detecting the exit of a parent process that offers no pipe. */
const PARENT_POLL_MS = 500;

/** Service that has started and can be stopped. */
export interface Running {
  /** Stops the service: accepts no new requests, finishes the current ones, and releases all resources. */
  stop(): Promise<void>;
}

/** Runtime context of a service: its configuration sources, its log stream, and a callback for fatal errors. */
export interface ServiceContext extends ConfigSources {
  /** Stream for log lines. */
  readonly output: NodeJS.WritableStream;
  /** Stops the service because of the given fatal error. */
  readonly end: (error: unknown) => void;
}

/** Error that makes `runService` start the service again in the same process. */
export class RestartRequested extends SynodError {
  constructor(why: string) {
    super('unavailable', why);
  }
}

/** Shutdown timeout for a service. When it expires, the process exits anyway. */
const STOP_MS = 4_000;
/** Steps in which that time is counted. A suspension of the process counts as one step, so it does not turn a restart into an exit. */
const STOP_STEPS = 8;

/**
 * Runs a service until it receives SIGTERM or SIGINT, or until its parent process exits. Prints any error as one line on stderr.
 * The exit code is 0 after a normal stop or after the node's removal from its cluster, 2 for invalid settings, and 1 for other failures.
 * @param start starts the service, and rejects if the start fails; the service can call `end` to stop itself
 */
export async function runService(start: (context: ServiceContext) => Promise<Running>): Promise<void> {
  const surroundings = { argv: process.argv.slice(2), env: process.env, output: process.stderr };
  let end: (error: unknown) => void = () => undefined;
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => end(undefined));
  process.on('uncaughtException', (error) => end(error));
  process.on('unhandledRejection', (error) => end(error));
  watchParent(() => end(undefined));
  for (;;) {
    const ended = new Promise<unknown>((resolve) => (end = resolve));
    try {
      // If the service must stop while it is still starting, the process exits at once. No half-started service remains.
      const running = await Promise.race([start({ ...surroundings, end }), ended.then(() => undefined)]);
      const error = await ended;
      const restarts = error instanceof RestartRequested && running !== undefined;
      if (error !== undefined && !restarts) process.exit(report(error));
      // While the service stops, ignore further errors. If a signal such as SIGTERM arrives during a restart, exit instead of starting
      // again.
      let endsAfterwards = !restarts;
      end = (reason) => {
        endsAfterwards ||= reason === undefined;
      };
      await stopInTime(running);
      if (endsAfterwards) process.exit(0);
    } catch (error) {
      process.exit(report(error));
    }
  }
}

/** Stops a service, and ends the process if the service hangs. */
async function stopInTime(running: Running | undefined): Promise<void> {
  let steps = 0;
  const timer = setInterval(() => {
    if (++steps < STOP_STEPS) return;
    process.exit(report(new SynodError('unavailable', `did not stop within ${STOP_MS} ms; the process ends now`)));
  }, STOP_MS / STOP_STEPS).unref();
  await running?.stop();
  clearInterval(timer);
}

/** Prints an error, or the text for `--help` and `--version`. Returns the exit code. */
function report(error: unknown): number {
  if (error instanceof InfoRequested) {
    process.stdout.write(error.text);
    return 0;
  }
  const expected = error instanceof UsageError || error instanceof SynodError;
  const text = error instanceof Error ? error.message : String(error);
  process.stderr.write(`error: ${text.replaceAll(/\s*\n\s*/g, ' ')}\n`);
  // An unexpected error is probably a bug, so log its stack trace too.
  if (!expected && error instanceof Error)
    process.stderr.write(`${JSON.stringify({ level: 'error', stack: error.stack })}\n`);
  if (error instanceof InvariantViolation)
    process.stderr.write('error: the process stops, because its state may be wrong\n');
  if (error instanceof UsageError) return 2;
  // With an exit code other than 0, systemd would start a removed node again and again.
  return error instanceof NodeRemoved ? 0 : 1;
}

/**
 * Calls `onEnd` when the parent process (SYNOD_PARENT_PID) exits. Node.js has no event for this. A parent that sets SYNOD_PARENT_PIPE to its
 * pid holds the other end of the standard input, which therefore ends with it. Any other parent is polled.
 */
function watchParent(onEnd: () => void): void {
  const parent = Number(process.env['SYNOD_PARENT_PID'] ?? '');
  if (!Number.isInteger(parent) || parent <= 0) return;
  const check = (): void => {
    if (process.ppid !== parent) onEnd();
  };
  check();
  if (Number(process.env['SYNOD_PARENT_PIPE']) === parent) process.stdin.on('close', onEnd).resume().unref();
  else setInterval(check, PARENT_POLL_MS).unref();
}
