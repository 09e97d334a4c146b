import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { localAddress, loopbackHost } from '@synod/rpc';
import { PROGRAMS, stopRequested } from '../foreground';
import { staticServer } from '../static-server';
import { SYNOD } from '../terminal';

/** Folder with the playground's files. It lies beside the folder of the programs, in the repository and in the package. */
const PLAYGROUND = path.resolve(PROGRAMS, '../playground');
/** Port that the command tries first. A constant port keeps copied links valid after a restart. */
const USUAL_PORT = 2370;

interface PlayOptions {
  readonly port?: number;
  readonly open: boolean;
}

export function playCommand(): Command {
  return new Command('play')
    .description('Open the playground: a simulated cluster to break in your browser.')
    .option(
      '--port <port>',
      `port to listen on; by default ${USUAL_PORT}, or a free port if that one is taken`,
      parsePort,
    )
    .option('--no-open', 'print the address, but do not open a browser')
    .action(play);
}

async function play({ port, open }: PlayOptions): Promise<void> {
  const stop = stopRequested();
  const server = staticServer(PLAYGROUND);
  const listen = (at: number): Promise<unknown> => once(server.listen(at, loopbackHost()), 'listening');
  await listen(port ?? USUAL_PORT).catch((error: NodeJS.ErrnoException) => {
    if (port === undefined) return listen(0);
    throw new Error(
      `cannot listen on ${localAddress(port)} (${error.code}); choose another port, or run "${SYNOD} play" without --port`,
    );
  });
  const address = `http://${localAddress((server.address() as AddressInfo).port)}/`;
  process.stdout.write(`The playground is at ${address}\nPress Ctrl-C to stop.\n`);
  if (open) openBrowser(address);
  await stop;
  server.close().closeAllConnections();
}

function openBrowser(address: string): void {
  const opener = process.env['BROWSER'] || (process.platform === 'darwin' ? 'open' : 'xdg-open');
  const failed = (): void =>
    void process.stderr.write(`${opener} could not start a browser; open the address yourself\n`);
  spawn(opener, [address], { stdio: 'ignore', detached: true })
    .on('error', failed)
    .on('exit', (code) => code !== 0 && failed())
    .unref();
}

function parsePort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('It must be a number from 0 to 65535.');
}
