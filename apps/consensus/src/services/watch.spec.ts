import { Readable } from 'node:stream';
import { messageCodec } from '@synod/messages';
import type { CallContext } from '@synod/rpc';
import type { ServedMember } from './member';
import { watchService } from './watch';

const member = {
  stream: (_: unknown, work: () => unknown) => work(),
  header: () => ({}),
  node: { ports: {} },
  host: { watches: { revision: 1n }, limits: {}, gatekeeper: { whenChanged: () => () => undefined } },
} as unknown as ServedMember;

it('a watch stream gives up a blocked response when its call is aborted', async () => {
  const call = new AbortController();
  const context = { signal: call.signal, metadata: () => undefined } as unknown as CallContext;
  const codec = messageCodec('etcdserverpb.WatchRequest');
  const requests = Readable.from([codec.decode(codec.encode({ progressRequest: {} }))]);
  // The writer of an aborted call refuses every response and never waits. This double accepts the 100th, so that a loop cannot hang the test.
  let sends = 0;
  const responses = { send: () => ++sends === 100, drained: () => Promise.resolve(call.abort()) };
  await watchService(member).Watch!(requests, responses, context);
  expect(sends).toBe(1);
});
