import { hashOf, hashTag, Ring, slotOf, tokenOfShard } from '@synod/consistent-hashing';
import { isOrderedKey, type storeV1 } from '@synod/messages';
import { remainingMoves, ringNodes, Roster, type StoreState } from '@synod/metadata';
import { Layout, parseRecord, spanText } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { queueKeys, storedGroupKey, storedKey } from '@synod/sdk';
import { readableText } from '@synod/service-kit';
import { invalid, type Plan, type StoreCall } from './plan';
import type { CallRights } from './rights';

/** Plans the call `Locate`, which also serves `synod locate` and the console. */
export function locate(request: storeV1.LocateRequest__Output, rights: CallRights): Plan<storeV1.LocateResponse> {
  const keyIn = subjectOf(request, rights);
  return async (call) => {
    const { store } = call.synod;
    const key = await keyIn(call);
    const map = await store.router.readMap({ call: call.whole });
    const shard = map.shardOf(key);
    const span = map.spanOf(shard);
    if (span === undefined)
      throw new SynodError('not-found', 'the key belongs to the collections, and there is none yet');
    const { replicas, leader, unanswered, store: state } = await store.shardStatus(shard, call.whole);
    return {
      ...(!isOrderedKey(key) && hashingOf(key)),
      shard,
      span: readableText(Buffer.from(spanText(span)), '\\'),
      replicas: [...replicas],
      leader: leader ?? '',
      leaderless: leader === undefined && unanswered !== true,
      ...placementOf(state, shard),
      ...(map.isLeaving(shard, key) && { nextShard: map.pendingChildOf(shard)?.shard as number }),
    };
  };
}

/** Checks the request and the caller's right. Returns a function that finds the stored key by which requests for the subject are routed. */
function subjectOf(
  { subject, key = '', rawKey, record, queue = '', group }: storeV1.LocateRequest__Output,
  rights: CallRights,
): (call: StoreCall) => Buffer | Promise<Buffer> {
  const { namespace } = rights;
  if (group !== undefined && subject !== 'queue') throw invalid('group needs a queue');
  switch (subject) {
    case 'key':
    case 'rawKey': {
      const given = rawKey ?? key;
      rights.checkKey('read', given);
      const stored = storedKey(namespace.keys, given);
      return () => stored;
    }
    case 'record': {
      const { collection = '', key: text = '' } = record ?? {};
      rights.checkCollection('read', collection);
      const [layout, fields] = [Layout.in(namespace, collection), parseRecord(text, 'key')];
      return async (call) => {
        const { keyFields } = await call.collection(collection);
        // No record is read here, so no condition could be tested.
        const other = Object.keys(fields).find((field) => !keyFields.includes(field));
        if (other === undefined) return layout.keyAt(layout.recordPlace(keyFields, fields));
        throw invalid(
          `collection ${collection}: the key has the field ${JSON.stringify(other)}; pass only ${keyFields.join(', ')}`,
        );
      };
    }
    case 'queue': {
      rights.checkQueue('read', queue);
      const keys = queueKeys(queue, namespace);
      const stored = Buffer.from(group === undefined ? keys.settings : storedGroupKey(keys, group));
      return () => stored;
    }
    default:
      throw invalid('the request needs one of key, record and queue');
  }
}

function hashingOf(key: Buffer): storeV1.LocateResponse {
  const hashed = Buffer.from(hashTag(key));
  return { hashed: readableText(hashed), tagged: hashed.length < key.length, hash: hashOf(key), slot: slotOf(key) };
}

function placementOf(state: StoreState, shard: number): storeV1.LocateResponse {
  const roster = new Roster(state);
  const position = tokenOfShard(shard);
  const members = state.shards[shard]?.report.members ?? [];
  const places = new Ring(ringNodes(state)).walkVnodes(position);
  return {
    position,
    ring: Array.from(places, ({ node, token }) => ({ node: node.id, position: token })),
    learners: members.filter(({ learner }) => learner).map(({ nodeId }) => nodeId),
    down: members.filter((member) => !roster.isUp(member)).map(({ nodeId }) => nodeId),
    moves: remainingMoves(state)
      .filter((move) => move.shard === shard)
      .map(({ from = '', to = '' }) => ({ from, to })),
  };
}
