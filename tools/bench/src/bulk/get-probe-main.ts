// Another client beside bulk work. Reads one small record again and again. Each message of its parent ends a period, and is answered
// with the median latency of that period in milliseconds.
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@synod/sdk';
import { median } from '../measure';

const PAUSE_MS = 5;

async function main(): Promise<void> {
  const synod = await connect({ endpoints: process.argv.slice(2) });
  const probes = await synod.collection('probes', { key: ['id'] });
  await probes.put({ id: 1 });
  let latenciesMs: number[] = [];
  process.on('message', () => {
    process.send?.(median(latenciesMs));
    latenciesMs = [];
  });
  process.once('disconnect', () => process.exit(0));
  process.send?.(0);
  for (;;) {
    const startMs = performance.now();
    await probes.get({ id: 1 });
    latenciesMs.push(performance.now() - startMs);
    await sleep(PAUSE_MS);
  }
}

void main();
