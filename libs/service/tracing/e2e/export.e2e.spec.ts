import { readFileSync } from 'node:fs';
import { builtProgram, eventually } from '@synod/harness';
import type * as OpenTelemetry from '../src/opentelemetry';
import { OtlpReceiver } from '../src/testing';
import type { Collector } from '../src/collector';

const QUEUE_SPANS = 100;
const BATCH_SPANS = 10;
/** Export timeout that is too long to expire during a test. */
const NEVER_MS = '3600000';

let receiver: OtlpReceiver;
let collector: Collector;
let lines: string[];

function record(count: number): void {
  for (let n = 0; n < count; n++) collector.begin('call', {}, undefined)?.end();
}

beforeEach(async () => {
  receiver = await OtlpReceiver.listen();
  const limits = { OTEL_BSP_MAX_QUEUE_SIZE: `${QUEUE_SPANS}`, OTEL_BSP_MAX_EXPORT_BATCH_SIZE: `${BATCH_SPANS}` };
  jest.replaceProperty(process, 'env', {
    ...receiver.env,
    ...limits,
    OTEL_EXPORTER_OTLP_TIMEOUT: NEVER_MS,
    OTEL_BSP_EXPORT_TIMEOUT: NEVER_MS,
  });
  lines = [];
  const log = { info: (line: string) => lines.push(line), warn: (line: string) => lines.push(line) };
  const bundle = jest.requireActual<typeof OpenTelemetry>(builtProgram('consensus', 'opentelemetry.js'));
  collector = bundle.exportingCollector({ service: 'synod-consensus', instance: 'n1', log });
});

afterEach(async () => {
  await collector.close();
  await receiver.close();
  jest.restoreAllMocks();
});

it('a program contains no code of the OpenTelemetry SDK', () => {
  const has = (file: string): boolean => readFileSync(builtProgram('cli', file)).includes('@opentelemetry/sdk-trace');
  expect([has('main.bundle.js'), has('opentelemetry.js')]).toEqual([false, true]);
});

it('while the collector is frozen, a process keeps only a bounded queue of spans', async () => {
  receiver.behaviour = 'hang';
  record(BATCH_SPANS);
  await eventually('an export', () => receiver.unanswered > 0);
  record(50 * QUEUE_SPANS);
  receiver.thaw();
  await eventually('the queue to drain', () => collector.counts.exported >= QUEUE_SPANS + BATCH_SPANS);
  // The queue is in order, so this span arrives last.
  collector.begin('last', {}, undefined)?.end();
  await eventually('the last span', () => receiver.spans.at(-1)?.name === 'last');
  expect(receiver.spans).toHaveLength(BATCH_SPANS + QUEUE_SPANS + 1);
});

it('close does not wait for a frozen collector', async () => {
  receiver.behaviour = 'hang';
  record(1);
  await collector.close();
  await eventually('the export', () => receiver.unanswered > 0);
  expect(collector.counts).toEqual({ ended: 1, exported: 0 });
  receiver.thaw();
  await eventually('the answer', () => collector.counts.exported === 1);
});

it('an outage of the collector is logged once, and so is its end', async () => {
  receiver.behaviour = 'reject';
  record(3 * BATCH_SPANS);
  await eventually('three exports', () => receiver.exports === 3);
  receiver.behaviour = 'accept';
  record(1);
  await eventually('the span', () => collector.counts.exported === 1);
  expect(lines).toEqual([expect.stringContaining('takes no spans'), 'the collector takes spans again']);
  expect(collector.counts.ended).toBe(3 * BATCH_SPANS + 1);
});
