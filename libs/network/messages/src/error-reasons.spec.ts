import { messageCodec } from './index';
import { errorFromWire, errorToWire } from './wire';

const codec = messageCodec('synod.storage.v1.Error');
const received = (sent: Parameters<typeof codec.encode>[0]) => errorFromWire(codec.decode(codec.encode(sent)));

it('an error keeps its reason whatever its wording', () => {
  const error = { kind: 'not-leader', message: 'other words', reason: 'no-leader' } as const;
  expect(received(errorToWire(error))).toEqual(error);
});

it.each([
  ['not-leader', 'shard 3 has no leader that this node knows of; try again', 'no-leader'],
  ['not-leader', 'shard 3 is led by s2', undefined],
  ['invalid-argument', 'keys hold more than 8388608 bytes: read fewer', 'too-large'],
  ['invalid-argument', 'keys[0] is empty', undefined],
  [
    'unavailable',
    'the node belongs to another cluster than this client; if the cluster was restored or replaced, connect again',
    'other-cluster',
  ],
])('the error %s "%s" of a released server has the reason %s', (kind, message, reason) => {
  expect(received({ kind, message }).reason).toBe(reason);
});

it('a reason of a later release is left out', () => {
  expect(received({ kind: 'unavailable', message: 'text', reason: 'new' })).toEqual({
    kind: 'unavailable',
    message: 'text',
  });
});
