import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import path from 'node:path';
import { status } from '@grpc/grpc-js';
import { decodeStatusDetails, fileDescriptors, serviceDefinition } from '@synod/messages';
import { ERROR_REASONS, SynodError } from '@synod/runtime';
import { failedStatus, STATUS_OF, StatusError } from './error-table';
import { DETAILS_KEY, detailsIn } from './error-trailers';
import type { GrpcServer } from './grpc-server';
import { withServer } from './testing/test-server';

const { GetRecord } = serviceDefinition('synod.store.v1.Store');
const { Range } = serviceDefinition('etcdserverpb.KV');

type Trailers = Record<string, string>;

const bytesIn = (trailers: Trailers): Buffer => Buffer.from(trailers[DETAILS_KEY] ?? '', 'base64');
/** Counts as HTTP/2 does. Source: RFC 9113, §6.5.2. */
const sizeOf = (trailers: Trailers): number =>
  Object.entries(trailers).reduce((sum, [name, value]) => sum + `${name}${value}`.length + 32, 0);

function failingWith(error: Error): (server: GrpcServer) => void {
  return (server) => {
    server.addService('synod.store.v1.Store', { GetRecord: () => Promise.reject(error) });
    server.addService('etcdserverpb.KV', { Range: () => Promise.reject(error) });
  };
}

describe.each(['built-in', 'grpc-js'] as const)('the engine %s', (engine) => {
  async function trailersOf(error: Error, method = GetRecord.path): Promise<Trailers> {
    const trailers: Trailers = {};
    const call = async ({ address }: { address: string }): Promise<void> => {
      const session = connect(`http://${address}`);
      const headers = { 'content-type': 'application/grpc', te: 'trailers', 'x-trace-id': 't'.repeat(500) };
      const stream = session.request({ ':method': 'POST', ':path': method, ...headers });
      for (const event of ['response', 'trailers']) stream.on(event, (got: Trailers) => Object.assign(trailers, got));
      await new Promise((resolve) => stream.end(Buffer.alloc(5)).resume().on('close', resolve));
      session.close();
    };
    await withServer({}, failingWith(error), call, engine);
    return trailers;
  }

  it('a client gets the reason and the subjects of an error', async () => {
    const details = { reason: 'unique-violation', collection: '书', index: 'byIsbn', operation: 'then[2]' } as const;
    await withServer(
      {},
      failingWith(new SynodError('already-exists', 'taken', details)),
      ({ channels, address }) =>
        expect(channels.callUnary(address, GetRecord, {}, { deadlineMs: 10_000 })).rejects.toMatchObject({ details }),
      engine,
    );
  });

  it.each([
    ['RECORD_NOT_FOUND', new SynodError('not-found', 'text', { reason: 'record-not-found' })],
    ['NO_SPACE', new SynodError('no-space', 'text')],
    ['OUTCOME_UNKNOWN', new StatusError(status.DEADLINE_EXCEEDED, 'text')],
    ['INTERNAL', new Error('secret')],
  ])('an error has the reason %s', async (reason, error) => {
    const bytes = bytesIn(await trailersOf(error));
    expect([decodeStatusDetails(bytes), bytes.includes('secret')]).toEqual([{ reason, metadata: {} }, false]);
  });

  it('a status that etcd prescribes has no details', async () => {
    const trailers = await trailersOf(new StatusError(status.OUT_OF_RANGE, 'compacted'), Range.path);
    expect([trailers['grpc-message'], trailers[DETAILS_KEY]]).toEqual(['compacted', undefined]);
  });

  it.each(['x', ' ', '"', '%', '错', '😀', '\ud83d'])(
    'a long message of %j fits 8 KiB, and keeps its ends',
    async (sign) => {
      for (const [count, name, hint] of [
        [1_000, '', 'a:1'],
        [3_000, 'n'.repeat(512), 'h'.repeat(260)],
        [100_000, 'n'.repeat(9_000), 'h'.repeat(9_000)],
      ] as const) {
        const details = { hint, collection: name, index: name, field: name, queue: name, operation: name };
        const trailers = await trailersOf(
          new SynodError('failed-precondition', `start${sign.repeat(count)}end `, details),
        );
        const message = decodeURIComponent(trailers['grpc-message'] ?? '');
        expect(sizeOf(trailers)).toBeLessThan(8_192);
        expect([trailers['grpc-status'], bytesIn(trailers).includes(message)]).toEqual(['9', true]);
        expect(message).toMatch(/^start.{100,}end$/);
      }
      const prescribed = new StatusError(status.UNKNOWN, `a${sign.repeat(20_000)}z`);
      expect(sizeOf(await trailersOf(prescribed, Range.path))).toBeLessThan(8_192);
    },
  );
});

it('the refusals of a flood share one encoded status', () => {
  const error = new SynodError('overloaded', 'back off');
  expect(failedStatus(error, 'a')).toBe(failedStatus(error, 'b'));
});

it('a client ignores malformed details', () => {
  expect(detailsIn(Buffer.of(0x1a, 0x7f, 1))).toEqual({});
});

it('reflection knows ErrorInfo, so that a client without protos can print it', () => {
  expect(fileDescriptors().flatMap(({ symbols }) => symbols)).toContain('google.rpc.ErrorInfo.reason');
});

it('the manual lists every reason, with the status of its kind', () => {
  const page = readFileSync(path.resolve(__dirname, '../../../../docs/reference/errors.md'), 'utf8');
  const rows = new Map([...page.matchAll(/^\| `([A-Z_]+)` +\| (\w+)/gm)].map(([, reason, code]) => [reason, code]));
  const upper = (name: string): string => name.toUpperCase().replaceAll('-', '_');
  expect(new Set(rows.keys())).toEqual(new Set([...ERROR_REASONS, ...Object.keys(STATUS_OF), 'internal'].map(upper)));
  for (const [kind, code] of Object.entries(STATUS_OF)) expect(rows.get(upper(kind))).toBe(status[code]);
});
