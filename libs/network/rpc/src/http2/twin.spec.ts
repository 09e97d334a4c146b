import * as fc from 'fast-check';
import { type Message, nodeClient, nodeServer, ownClient, ownServer } from '../testing/http2-twin';
import { clientFrames, differs, type RandomFrame, serverFrames } from '../testing/random-frames';
import { Frame, headerBlock } from './frames';

/** Number of random frame sequences. `npm run campaign -- http2` raises it. */
const numRuns = Number(process.env['SYNOD_FUZZ_RUNS'] ?? 300);

const AUTHORITY = ':authority: 127.0.0.1:2379\n';
const WITHOUT_CONTENT = /^:status: [23]04$/m;
const SETTINGS: RandomFrame = { type: Frame.settings, flags: 0, stream: 0, payload: Buffer.alloc(0) };

const ENDS = [
  { end: 'server', randomFrames: clientFrames, understoodByOwn: ownServer, understoodByNode: nodeServer },
  { end: 'client', randomFrames: serverFrames, understoodByOwn: ownClient, understoodByNode: nodeClient },
];

// Differences that are intended, beside those in random-frames.ts:
// - Our layer accepts requests with any `:authority` or none, because etcdctl 3.4 puts a scheme in front.
// - Our layer ignores `host` and `content-length`. A gRPC server does not need them.
// - Our layer accepts content in a response with the status 204 or 304. A call ends at any status but 200, before its content is read.
// - Our layer keeps a field whose value begins or ends with a space. node:http2 drops it.
// - Our layer rejects a request or response with invalid characters in a field. node:http2 drops the field.
describe.each(ENDS)(
  'our HTTP/2 $end and that of node:http2',
  ({ end, randomFrames, understoodByOwn, understoodByNode }) => {
    it('accept the same headers and data, and reject the same errors', async () => {
      const property = fc.property(randomFrames, async (frames) => {
        const sent = [SETTINGS, ...frames];
        const [own, node] = [understoodByOwn(sent), await understoodByNode(sent)];
        // An error may end the connection instead of a stream (RFC 9113 §5.4.2).
        if (own.error || node.error) expect(own.rejects).toBe(node.rejects);
        else expect(own).toEqual(node);
      });
      await fc.assert(property, { numRuns });
    });

    it('understand the same if some bytes are wrong, unless our layer rejects them', async () => {
      const change = fc.tuple(fc.nat(), fc.nat(), fc.nat(255));
      const changes = fc.array(change, { minLength: 1, maxLength: 3 });
      const property = fc.property(randomFrames, changes, async (valid, wrong) => {
        const frames = valid.map((frame) => ({ ...frame, payload: Buffer.from(frame.payload) }));
        for (const [index, at, byte] of wrong) {
          const payload = frames[index % frames.length]?.payload;
          if (payload !== undefined && payload.length > 0) payload[at % payload.length] = byte;
        }
        const sent = [SETTINGS, ...frames];
        const accepted: Message[] = [];
        const own = understoodByOwn(sent, accepted);
        const fieldsDiffer = accepted.some(
          ({ headers, data }) =>
            (end === 'server' && !headers.includes(AUTHORITY)) ||
            (WITHOUT_CONTENT.test(headers) && data !== '') ||
            /^(host|content-length):|: [ \t]|[^:][ \t]$/m.test(headers),
        );
        if (!own.rejects && !fieldsDiffer && !frames.some(differs)) expect(own).toEqual(await understoodByNode(sent));
      });
      await fc.assert(property, { numRuns });
    });
  },
);

it('a request without an authority is known as an intended difference, even if its client resets it', async () => {
  const payload = headerBlock({ ':method': 'POST', ':scheme': 'http', ':path': '/a.B/C' });
  const reset = { type: Frame.resetStream, flags: 0, stream: 1, payload: Buffer.alloc(4) };
  const sent = [SETTINGS, { type: Frame.headers, flags: 4, stream: 1, payload }, reset];
  const accepted: Message[] = [];
  expect([ownServer(sent, accepted).rejects, (await nodeServer(sent)).rejects]).toEqual([false, true]);
  expect(accepted.map(({ headers }) => headers.includes(AUTHORITY))).toEqual([false]);
});

const responseWith = (status: string): RandomFrame => ({
  type: Frame.headers,
  flags: 4,
  stream: 1,
  payload: headerBlock({ ':status': status }),
});

it.each(['204', '304'])(
  'content in a response with the status %s is known as an intended difference',
  async (status) => {
    const sent = [SETTINGS, responseWith(status), { type: Frame.data, flags: 1, stream: 1, payload: Buffer.from('a') }];
    const accepted: Message[] = [];
    expect([ownClient(sent, accepted).rejects, (await nodeClient(sent)).rejects]).toEqual([false, true]);
    expect(accepted[0]?.headers).toMatch(WITHOUT_CONTENT);
  },
);

it('a DATA frame of mere padding makes a difference only before the final response', async () => {
  const padding = { type: Frame.data, flags: 8, stream: 1, payload: Buffer.of(2, 0, 0) };
  const [early, late] = [
    [SETTINGS, responseWith('100'), padding],
    [SETTINGS, responseWith('200'), padding],
  ];
  expect([differs(padding), ownClient(early).rejects, (await nodeClient(early)).rejects]).toEqual([true, true, false]);
  expect(ownClient(late)).toEqual(await nodeClient(late));
});

it('both reject a status below 100, also after an interim response', async () => {
  const sent = [SETTINGS, responseWith('100'), responseWith('099')];
  expect(ownClient(sent).rejects).toBe(true);
  expect(ownClient(sent)).toEqual(await nodeClient(sent));
});

it('only our layer rejects a PRIORITY frame on stream 0', async () => {
  const priority = { type: Frame.priority, flags: 0, stream: 0, payload: Buffer.of(0, 0, 0, 1, 0) };
  const sent = [SETTINGS, priority];
  expect([differs(priority), ownClient(sent).rejects, (await nodeClient(sent)).rejects]).toEqual([true, true, false]);
});
