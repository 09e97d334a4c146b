import { messageCodec } from '@synod/messages';
import { undecodable } from './undecodable';

it.each([
  ['0a0561', 'unexpected EOF'],
  ['7f', 'proto: illegal wireType 7'],
])('the message %s is refused in the words of etcd', (hex, reason) => {
  expect(() => {
    try {
      messageCodec('etcdserverpb.RangeRequest').decode(Buffer.from(hex, 'hex'));
    } catch (error) {
      throw undecodable(error as Error, { stream: false } as Parameters<typeof undecodable>[1]);
    }
  }).toThrow(`grpc: error unmarshalling request: ${reason}`);
});
