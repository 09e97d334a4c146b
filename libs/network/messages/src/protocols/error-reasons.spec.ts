import { messageCodec } from '../index';
import { errorFromWire, errorToWire } from './wire';

const codec = messageCodec('synod.storage.v1.Error');
const received = (sent: Parameters<typeof codec.encode>[0]) => errorFromWire(codec.decode(codec.encode(sent)));

it('an error keeps its reason whatever its wording', () => {
  const error = { kind: 'not-leader', message: 'other words', reason: 'no-leader' } as const;
  expect(received(errorToWire(error))).toEqual(error);
});

it('a reason of a later release is left out', () => {
  expect(received({ kind: 'unavailable', message: 'text', reason: 'new' })).toEqual({
    kind: 'unavailable',
    message: 'text',
  });
});
