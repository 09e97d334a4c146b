// Process with one worker, for `inProcesses`. It reports the number of started messages a hundred times a second at most.
import { connect } from '@synod/sdk';
import { bullQueue, synodQueue } from './contenders';
import type { Target } from './processes';

const REPORT_MS = 10;

async function main({ name, at }: Target): Promise<void> {
  const queue = typeof at === 'number' ? bullQueue(at, name) : synodQueue(await connect({ endpoints: at }), name);
  let count = 0;
  let drain: (() => Promise<void>) | undefined;
  const report = (): void => {
    process.send?.(count);
    count = 0;
  };
  const started = (): void => {
    if (count++ === 0) setTimeout(report, REPORT_MS);
  };
  const setConcurrency = async (concurrency: number): Promise<void> => {
    await drain?.();
    drain = concurrency === 0 ? undefined : await queue.work(concurrency, started);
    process.send?.('ready');
  };
  process.on('message', (concurrency: number) => void setConcurrency(concurrency));
  process.on('disconnect', () => process.exit());
}

void main(JSON.parse(process.argv[2] ?? '') as Target);
