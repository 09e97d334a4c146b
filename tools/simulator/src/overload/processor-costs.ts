import type { Entry, PointStore, Transport } from '@synod/runtime';
import { withRanges } from '@synod/simulation';
import type { NodePorts } from '@synod/simulation';

type Compute = NodePorts['compute'];

/**
 * Processor time of a simulated storage node, in microseconds. The node is some twenty times slower than a real one, so that a load that is
 * cheap to simulate overloads it.
 */
const COST_US = { message: 60, row: 100, encodedByte: 0.4 };

/** Returns a transport that charges for each message that a server receives, and for each byte of its answers. */
export function chargedTransport(transport: Transport, compute: Compute): Transport {
  return {
    connect: (...args) => transport.connect(...args),
    serve: (protocol, accept) =>
      transport.serve(protocol, (connection) => {
        const handler = accept({
          caller: connection.caller,
          close: () => connection.close(),
          send: (message) => {
            compute(COST_US.encodedByte * protocol.down.encode([message]).length);
            return connection.send(message);
          },
        });
        return {
          closed: (...args) => handler.closed(...args),
          receive: (message) => {
            compute(COST_US.message);
            handler.receive(message);
          },
        };
      }),
  };
}

/** Returns a store that charges for each row that is read outside a transaction. Counts the rows of ranges. */
export function chargedStore(store: PointStore, compute: Compute, counts: { rangeRows: number }): PointStore {
  async function* charged(rows: AsyncIterable<Entry> | Iterable<Entry>): AsyncGenerator<Entry> {
    for await (const row of rows) {
      compute(COST_US.row);
      counts.rangeRows++;
      yield row;
    }
  }
  const overrides: Pick<PointStore, 'get' | 'snapshot'> = {
    get: (key) => {
      compute(COST_US.row);
      return store.get(key);
    },
    snapshot: (...args) => {
      const snapshot = store.snapshot(...args);
      return withRanges(snapshot, (range) => charged(snapshot.range(range)));
    },
  };
  return new Proxy(store, {
    get: (target, name): unknown => {
      const member: unknown = Reflect.get(Object.hasOwn(overrides, name) ? overrides : target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}
