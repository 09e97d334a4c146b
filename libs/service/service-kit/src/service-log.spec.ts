import { Writable } from 'node:stream';
import type { LogFormat } from './log-format';
import { ServiceLog } from './service-log';

/** Logs one line in the given format to two streams, and returns the text that each stream received. */
function lines(format: LogFormat): string[] {
  const texts = ['', ''];
  const streams = texts.map(
    (_, index) =>
      new Writable({
        write: (chunk: Buffer, _encoding, done) => {
          texts[index] += chunk.toString();
          done();
        },
      }),
  );
  const log = new ServiceLog({ service: 'consensus', node: 'n1' }, 'info', streams, format);
  log.debug('hidden');
  log.warn('not ready', { why: 'no majority', revision: 2n ** 60n });
  return texts;
}

const TIME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/;

it('every stream gets each line', () => {
  const [first = '', second] = lines('json');
  expect(second).toBe(first);
  const { timestamp, ...fields } = JSON.parse(first) as Record<string, unknown>;
  expect(timestamp).toMatch(TIME);
  expect(fields).toEqual({
    level: 'warn',
    message: 'not ready',
    service: 'consensus',
    node: 'n1',
    why: 'no majority',
    revision: String(2n ** 60n),
  });
});

it('the format zap has the fields of etcd', () => {
  const { level, ts, msg, why } = JSON.parse(lines('zap')[0] ?? '') as Record<string, unknown>;
  expect([level, msg, why]).toEqual(['warn', 'not ready', 'no majority']);
  expect(ts).toMatch(TIME);
});

it('the format console has five columns, as with etcd', () => {
  const [time, ...columns] = (lines('console')[0] ?? '').split('\t');
  expect(time).toMatch(TIME);
  const fields = '{"node":"n1","why":"no majority","revision":"1152921504606846976"}\n';
  expect(columns).toEqual(['warn', 'consensus', 'not ready', fields]);
});

it('the format capnslog is text, as with etcd', () => {
  expect(lines('capnslog')[0]).toMatch(
    /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6} W \| consensus: not ready why=no majority revision=1152921504606846976\n$/,
  );
});
