import { ChildProcess } from 'node:child_process';
import { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { describeThrown, isMachineFault, userSource } from '@synod/engine';
import { type ExecutorMessage, type LastWords, SOURCE_FUNCTION } from './channels';
import { framesIn } from './stack-frames';

/** Size of the console output in one message. */
const PRINT_BYTES_MAX = 64 * 1024;
/** Maximum depth of stack traces. Large enough to show the user's code below many library frames. */
const STACK_FRAMES = 100;

type Send = (message: ExecutorMessage) => void;

/**
 * Prepares this process for user code. Limits the damage from mistakes, but does not stop an attacker.
 * @param bundle returns the path of the user's program, if the executor has received one
 */
export function containUserCode(send: Send, bundle: () => string | undefined): void {
  // Only files loaded from now on get source maps. The executor's own map would slow down every start.
  process.setSourceMapsEnabled(true);
  Error.stackTraceLimit = STACK_FRAMES;
  const runningUserSource = (): string | undefined => userSource(framesIn(bundle()).join('\n'));
  Object.defineProperty(globalThis, SOURCE_FUNCTION, { value: runningUserSource });
  captureConsole(send);
  reportLastWords(send, runningUserSource);
  keepChildrenInGroup();
}

/**
 * Sends console output over the same channel as the reports. This preserves their order, so each line is attributed to the right attempt.
 */
function captureConsole(send: Send): void {
  for (const [name, fd] of Object.entries({ stdout: 1, stderr: 2 })) {
    const decoder = new StringDecoder();
    const stream = new Writable({
      write(bytes: Buffer, _encoding, done) {
        for (let at = 0; at < bytes.length; at += PRINT_BYTES_MAX) {
          send({ kind: 'print', text: decoder.write(bytes.subarray(at, at + PRINT_BYTES_MAX)) });
        }
        done();
      },
    });
    Object.defineProperty(process, name, { value: Object.assign(stream, { fd }) });
  }
}

function reportLastWords(send: Send, runningUserSource: () => string | undefined): void {
  const die = (words: LastWords): void => {
    send(words);
    process.kill(process.pid, 'SIGKILL');
  };
  const uncaught = (what: string) => (thrown: unknown) => {
    const { text, source } = describeThrown(thrown);
    die({ kind: 'uncaught', cause: `${what}: ${text}`, source, isFault: isMachineFault(thrown) });
  };
  process.on('exit', (code) =>
    die({ kind: 'exit', cause: `process.exit(${code}) was called`, source: runningUserSource() }),
  );
  process.on('uncaughtException', uncaught('uncaught exception'));
  process.on('unhandledRejection', uncaught('unhandled rejection'));
}

/** Turns off the option `detached`, so that child processes die when the worker kills the executor's process group. */
function keepChildrenInGroup(): void {
  const prototype = ChildProcess.prototype as unknown as { spawn: (this: unknown, options: object) => unknown };
  const { spawn } = prototype;
  prototype.spawn = function (options) {
    return spawn.call(this, { ...options, detached: false });
  };
}
