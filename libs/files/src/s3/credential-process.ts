import { type ChildProcess, spawn } from 'node:child_process';
import type { Readable } from 'node:stream';

const OUTPUT_CHARACTERS_MAX = 2 ** 20;
/** Runs `$1` beside a guard, which kills the process group when descriptor 3 closes. So the command also ends when Synod is killed. */
const GUARDED = [
  '(read -r _ <&3; kill -s KILL 0) >/dev/null 2>&1 &',
  '/bin/sh -c "$1" 3<&-; status=$?',
  '{ kill $!; wait; } 2>/dev/null; exit $status',
].join('\n');
const HAS_GROUPS = process.platform !== 'win32';

/**
 * Runs the `credential_process` of a profile, and returns its output. An error quotes neither the command nor that output.
 * @param ended signal that kills the command and its children
 */
export async function runCredentialProcess(command: string, ended: AbortSignal): Promise<string> {
  ended.throwIfAborted();
  const child = HAS_GROUPS
    ? spawn('/bin/sh', ['-c', GUARDED, 'sh', command], { detached: true, stdio: ['ignore', 'pipe', 'pipe', 'pipe'] })
    : spawn(command, { shell: true, stdio: ['ignore', 'pipe', 'pipe'], windowsHide: true });
  const exit = new Promise<number | string>((resolve, reject) => {
    child.on('error', reject).on('exit', (code, signal) => resolve(code ?? signal!));
  });
  // A process that could not start has no pipes.
  if (child.pid === undefined) await exit;
  const end = (): void => kill(child);
  ended.addEventListener('abort', end);
  try {
    const [output, errors] = [textOf(child.stdout!, end), textOf(child.stderr!, end)];
    const status = await exit;
    // An agent that a successful command has started may stay.
    if (status === 0) return await output;
    const lastLine = (await errors).trim().split('\n').at(-1);
    throw new Error(`the process ended with status ${status}${lastLine ? `: ${lastLine}` : ''}`);
  } finally {
    ended.removeEventListener('abort', end);
    for (const pipe of child.stdio) pipe?.destroy();
  }
}

function textOf(stream: Readable, onExcess: () => void): Promise<string> {
  let text = '';
  stream.setEncoding('utf8').on('data', (piece: string) => {
    if ((text += piece).length > OUTPUT_CHARACTERS_MAX) onExcess();
  });
  return new Promise((resolve) => stream.on('close', () => resolve(text)));
}

function kill(child: ChildProcess): void {
  try {
    process.kill(HAS_GROUPS ? -child.pid! : child.pid!, 'SIGKILL');
  } catch {
    // All have ended already.
  }
  for (const pipe of child.stdio) pipe?.destroy();
}
