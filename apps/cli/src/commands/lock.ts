import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { Command } from 'commander';
import { connect, type ConnectOptions, type Lock } from '@synod/sdk';
import { targetOf, type Target, withNamespace, type EndpointOptions } from '../session';

/** Delay before telling the user that the command is waiting for the lock. */
const PATIENCE_MS = 1_000;

/** Returns the `lock` command, which holds a lock while another command runs. */
export function lockCommand(): Command {
  return withNamespace(new Command('lock'))
    .description('Hold a lock while a command runs. Others wait in a queue.')
    .argument('<name>', 'name of the lock')
    .argument('[command...]', 'command to run, after --; if absent, hold the lock until Ctrl-C')
    .addHelpText(
      'after',
      `
Examples:
  synod lock backup -- tar czf backup.tgz data
  synod lock maintenance

The exit code is that of the command. The variable SYNOD_FENCING_TOKEN has a number that grows with each holder of the lock.`,
    )
    .action((name: string, command: readonly string[], options: EndpointOptions) => lock(name, command, options));
}

async function lock(name: string, command: readonly string[], options: EndpointOptions): Promise<void> {
  const interruption = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => interruption.abort(new Error(`${signal} ended the wait for the lock ${name}`)));
  }
  const synod = await connect({ ...sdkOptionsOf(await targetOf(options)), namespace: options.namespace });
  const report = setTimeout(() => {
    if (process.stderr.isTTY) process.stderr.write(`Waiting for the lock ${name} …\n`);
  }, PATIENCE_MS);
  try {
    await synod.locks.with(name, { signal: interruption.signal }, async (held) => {
      clearTimeout(report);
      if (command.length === 0) await hold(name, held.signal, interruption.signal);
      else process.exitCode = await run(command, held);
    });
  } finally {
    clearTimeout(report);
    await synod.close();
  }
}

/** Waits until the lock is lost or the user interrupts the command. */
async function hold(name: string, lost: AbortSignal, interrupted: AbortSignal): Promise<void> {
  process.stdout.write(`${name} is locked; Ctrl-C releases the lock\n`);
  const end = AbortSignal.any([lost, interrupted]);
  if (!end.aborted) await new Promise((resolve) => end.addEventListener('abort', resolve));
}

/**
 * Runs a command, and stops it if the lock is lost.
 * @returns the exit code, as a shell reports it
 */
function run([program = '', ...args]: readonly string[], { fencingToken, signal: lost }: Lock): Promise<number> {
  const env = { ...process.env, SYNOD_FENCING_TOKEN: String(fencingToken) };
  const child = spawn(program, args, { stdio: 'inherit', env });
  lost.addEventListener('abort', () => child.kill());
  // The terminal sends the SIGINT of Ctrl-C to the child, too.
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));
  return new Promise((resolve, reject) => {
    child.on('error', (error) => reject(new Error(`${program} does not start: ${error.message}`)));
    child.on('close', (code, signal) => resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])));
  });
}

function sdkOptionsOf({
  endpoints,
  tunnel = false,
  certsDir,
  certifiedUser,
  credentials,
  tls,
}: Target): ConnectOptions {
  const caller = { endpoints, tunnel, ...(certifiedUser === undefined ? credentials : { user: certifiedUser }) };
  if (certsDir !== undefined) return { ...caller, certsDir };
  if (tls?.ca === undefined) return caller;
  const identity = tls.identity && { cert: tls.identity.cert.path, key: tls.identity.key.path };
  return { ...caller, tls: { ca: tls.ca.path, ...identity } };
}
