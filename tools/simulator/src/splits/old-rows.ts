import { storageProtocol, type StorageRequest } from '@synod/messages';
import type { Numbered, Transport } from '@synod/runtime';

/** Wraps a storage node's transport, so that each step of rows for a child is followed by a late copy of the step before it. */
export function withOldRows(transport: Transport): Transport {
  const { name } = storageProtocol();
  return {
    serve: (protocol, accept) => transport.serve(protocol, accept),
    connect: (protocol, address, handler, token) => {
      const connection = transport.connect(protocol, address, handler, token);
      if (protocol.name !== name) return connection;
      let repeat: (() => void) | undefined;
      return {
        close: () => connection.close(),
        send: (request) => {
          const hasRoom = connection.send(request);
          if ((request as Numbered<StorageRequest>).body.kind !== 'inherit') return hasRoom;
          repeat?.();
          repeat = () => void connection.send(request);
          return hasRoom;
        },
      };
    },
  };
}
