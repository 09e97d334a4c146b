import type { Connection, ConnectionHandler } from '@synod/runtime';
import type { Multiplexed } from '../connection';
import { jsonProtocol } from '../json-protocol';
import type { SimNode } from '../sim-node';
import type { World } from '../world';

export interface Note {
  readonly text: string;
}

/** Protocol of two nodes that exchange text notes. */
export const notes = jsonProtocol<Note, Note>('/test.Notes/Exchange');

/** One end of a connection, with everything that it received. */
export interface Seen {
  connection: Connection<Note>;
  /** Received messages, each with the number of the simulation event that delivered it. */
  readonly received: { readonly text: string; readonly event: number }[];
  /** Arguments and time of each call to the connection's `closed` callback. */
  readonly closed: { readonly reason: string; readonly refused: boolean; readonly at: number }[];
}

/** Host that records what it receives on each connection. */
export interface NoteHost {
  readonly accepted: Seen[];
  dial(address: string, mark?: Multiplexed): Seen;
}

export function addNoteNode(world: World, name: string, serves = true): SimNode<NoteHost> {
  const node = world.addNode<NoteHost>(name, (ports) => {
    const accepted: Seen[] = [];
    if (serves) {
      ports.transport.serve(notes, (connection) => {
        const seen = blank(connection);
        accepted.push(seen);
        return handlerOf(world, seen);
      });
    }
    return {
      accepted,
      dial: (address, mark) => {
        const seen: { connection?: Connection<Note> } & Omit<Seen, 'connection'> = { received: [], closed: [] };
        const connection = ports.transport.connect({ ...notes, ...mark }, address, handlerOf(world, seen));
        return Object.assign(seen, { connection });
      },
    };
  });
  node.start();
  return node;
}

function blank(connection: Connection<Note>): Seen {
  return { connection, received: [], closed: [] };
}

function handlerOf(world: World, seen: Omit<Seen, 'connection'>): ConnectionHandler<Note> {
  return {
    receive: ({ text }) => void seen.received.push({ text, event: world.events }),
    closed: (reason, refused = false) => void seen.closed.push({ reason, refused, at: world.now }),
  };
}

export function texts(seen: Seen): string[] {
  return seen.received.map(({ text }) => text);
}
