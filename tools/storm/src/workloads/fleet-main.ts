// Process of a `Fleet`. It reports each start of a handler, and closes its worker with the `timeoutMs` that it receives.
import { once } from 'node:events';
import { connect, type ConnectOptions } from '@synod/sdk';
import { persist } from './answers';
import { startWorker } from './queue-worker';

async function main(prefix: string, login: ConnectOptions): Promise<void> {
  const closing = once(process, 'message') as Promise<[number]>;
  process.on('disconnect', () => process.exit());
  const synod = await persist(() => connect(login));
  const worker = startWorker(synod, prefix, () => process.send?.('started'));
  const [timeoutMs] = await closing;
  await worker.close({ timeoutMs });
  await synod.close();
  process.exit();
}

const [prefix = '', login = ''] = process.argv.slice(2);
void main(prefix, JSON.parse(login) as ConnectOptions);
