// The call `Locate` of the coordinators, for the command line and the console.
import { NAMESPACE_HEADER, serviceDefinition, type storeV1 } from '@synod/messages';
import { readStoreState } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { type ErrorKind, SynodError } from '@synod/runtime';
import type { Client } from './client';
import type { NodeClient } from './node-client';

const STORE = serviceDefinition('synod.store.v1.Store');
/** Errors that every coordinator would answer with. */
const REFUSALS: readonly ErrorKind[] = ['invalid-argument', 'not-found', 'permission-denied', 'unauthenticated'];

/** Storage node, and its part in one shard. */
export interface LocatedNode {
  readonly node: string;
  /** First position of the node after that of the shard; null if the node has left the ring. */
  readonly position: number | null;
  /** Role of the node's replica; null if it has none. `voter` stands for a leader or a follower, while no leader is known. */
  readonly role: 'leader' | 'follower' | 'voter' | 'learner' | null;
  readonly down: boolean;
}

/** Answer of `Locate`; store.proto explains the fields. */
export interface Location {
  /** Null for a record, like `hash` and `slot`. */
  readonly hashed: string | null;
  readonly tagged: boolean;
  readonly hash: number | null;
  readonly slot: number | null;
  readonly shard: number;
  readonly span: string;
  readonly position: number;
  readonly replicas: readonly string[];
  readonly leader: string | null;
  readonly leaderless: boolean;
  /** Nodes clockwise from the shard, and then the nodes that have a replica but have left the ring. */
  readonly nodes: readonly LocatedNode[];
  /** Whether the first nodes on the ring are those with the voting replicas. */
  readonly followsRing: boolean;
  readonly moves: readonly { readonly from: string | null; readonly to: string | null }[];
  readonly nextShard: number | null;
}

/**
 * Asks one coordinator after another where something of the client's namespace lies. The coordinator checks the caller's right.
 * @throws {SynodError} `unavailable` if no coordinator runs; the error of a coordinator
 */
export async function locate(
  { etcd, namespace }: Client,
  nodes: NodeClient,
  request: storeV1.LocateRequest,
): Promise<Location> {
  const { registrations } = await readStoreState(etcd);
  const headers = namespace.isDefault ? {} : { [NAMESPACE_HEADER]: namespace.name };
  let failure = new SynodError('unavailable', 'no transaction coordinator runs; see "synod status"');
  for (const coordinator of registrations.filter(({ service }) => service === 'txn-coordinator')) {
    try {
      return locationOf(await nodes.call(coordinator, STORE.Locate, request, headers));
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (REFUSALS.includes(error.kind))
        throw new SynodError(error.kind, statusOf(error)?.details ?? error.message, { ...error.details, cause: error });
      failure = error;
    }
  }
  throw failure;
}

function locationOf(answer: storeV1.LocateResponse__Output): Location {
  const { hashed = null, tagged = false, hash = null, slot = null, shard = 0, span, position = 0 } = answer;
  const { ring, replicas, leader, leaderless, learners, down, moves, nextShard = null } = answer;
  const roleOf = (node: string): LocatedNode['role'] => {
    if (node === leader) return 'leader';
    if (replicas.includes(node)) return leader === '' ? 'voter' : 'follower';
    return learners.includes(node) ? 'learner' : null;
  };
  const positions = new Map(ring.map((place) => [place.node, place.position]));
  const nodes = [...new Set([...positions.keys(), ...replicas, ...learners])];
  const proposed = ring.slice(0, replicas.length).map(({ node }) => node);
  return {
    ...{ hashed, tagged, hash, slot, shard, span, position, replicas, leader: leader || null, leaderless },
    nodes: nodes.map((node) => ({
      node,
      position: positions.get(node) ?? null,
      role: roleOf(node),
      down: down.includes(node),
    })),
    followsRing: replicas.every((node) => proposed.includes(node)),
    moves: moves.map(({ from, to }) => ({ from: from || null, to: to || null })),
    nextShard,
  };
}
