import {
  coordinatorProtocol,
  type CoordinatorRequest,
  type CoordinatorResponse,
  storageProtocol,
  type StorageRequest,
  type StorageResponse,
} from '@synod/messages';
import { changeIn } from '@synod/paxos';
import type { Numbered } from '@synod/runtime';
import { shardOfGroup } from '../../../../apps/storage-shard/src/state/shard-groups';
import type { Sighting } from '../engine/wire';
import type { Topic } from '../model/topics';
import { paxosMessageIn, sightElection } from './paxos-sightings';

const REQUEST_PROTOCOLS = [storageProtocol().name, coordinatorProtocol().name];

type Body = StorageRequest | StorageResponse | CoordinatorRequest | CoordinatorResponse;

const seen = (topic: Topic, label: string, args = {}): Sighting => ({ topic, label, args });

/** Describes the messages of two-phase commit. Reads, timestamps and acknowledgements stay hidden. */
export function sightCommit(protocol: string, message: unknown): Sighting | undefined {
  if (!REQUEST_PROTOCOLS.includes(protocol)) return undefined;
  const { body } = message as Numbered<Body>;
  switch (body.kind) {
    case 'commit':
      return seen('commit-request', 'transfer');
    case 'prepare':
      return seen('txn-prepare', 'prepare');
    case 'prepared':
      return seen('vote-yes', 'yes');
    case 'conflict':
      return seen('vote-no', 'no');
    case 'commit-one-phase':
      return seen('anchor-commit', 'commit');
    case 'decide':
      return seen('anchor-abort', 'abort?');
    case 'status':
      return seen('ask-anchor', 'outcome?');
    case 'record':
      return seen(`record-${body.record.state}`, body.record.state === 'none' ? 'undecided' : body.record.state);
    case 'resolve':
      return body.outcome.state === 'committed' ? seen('resolve-commit', 'commit') : seen('resolve-abort', 'abort');
    case 'outcome':
      return 'outcome' in body
        ? seen(`outcome-${body.outcome.state}`, body.outcome.state)
        : seen('ask-outcome', 'outcome?');
    default:
      return undefined;
  }
}

/** Describes the messages that move a replica of a shard: changes of the members, and log entries for a new member. */
export function sightMove(protocol: string, outer: unknown): Sighting | undefined {
  const { group = '', message } = paxosMessageIn(protocol, outer) ?? {};
  const shard = shardOfGroup(group);
  if (shard === undefined) return undefined;
  if (message?.kind === 'accept' && changeIn(message.value) !== undefined)
    return seen('reconfigure', `shard ${shard}`, { shard });
  if (message?.kind === 'catch-up-reply' && message.entries.length > 0) return seen('copy', `copy ${shard}`, { shard });
  return undefined;
}

/** Describes the rows that a shard sends to its child. */
export function sightSplit(protocol: string, message: unknown): Sighting | undefined {
  if (!REQUEST_PROTOCOLS.includes(protocol)) return undefined;
  const { body } = message as Numbered<Body>;
  return body.kind === 'inherit' && body.command.length > 0
    ? seen('split-rows', 'rows', { shard: body.shard })
    : undefined;
}

/** Describes the elections of all groups, and the replication of the shards' logs. */
export function sightReplication(protocol: string, outer: unknown): Sighting | undefined {
  const { group = '', message } = paxosMessageIn(protocol, outer) ?? {};
  const shard = shardOfGroup(group);
  if (message?.kind === 'accept' && shard !== undefined) return seen('replicate', 'accept', { shard });
  return message && sightElection(message);
}
