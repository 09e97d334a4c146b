import { type RequestDeclaration, STORAGE_REQUESTS, type StorageRequest, type StorageResponse } from '@synod/messages';
import type { Declaration, Kind } from './declaration';
import { attest, get, getRecent, read, readIndex } from './kinds/get';
import { changes } from './kinds/changes';
import { claim, release } from './kinds/claim';
import { dropRange } from './kinds/drop-range';
import { increment } from './kinds/increment';
import { list, scan, survey } from './kinds/list';
import { mutate } from './kinds/mutate';
import { decide, resolve, status } from './kinds/outcome';
import { commitOnePhase, prepare } from './kinds/prepare';
import { query } from './kinds/query';
import {
  digest,
  expel,
  foundSpan,
  hold,
  identify,
  inherit,
  ping,
  raiseFloor,
  settleDispute,
  showDispute,
} from './kinds/upkeep';

/** All requests of `Storage/Exchange`. A kind without a declaration does not compile. */
const REQUESTS: { readonly [K in Kind]: Declaration<K> } = {
  get,
  'get-recent': getRecent,
  'read-index': readIndex,
  read,
  attest,
  scan,
  survey,
  list,
  query,
  changes,
  mutate,
  'drop-range': dropRange,
  increment,
  claim,
  release,
  prepare,
  'commit-one-phase': commitOnePhase,
  decide,
  status,
  resolve,
  hold,
  'raise-floor': raiseFloor,
  digest,
  expel,
  'show-dispute': showDispute,
  'settle-dispute': settleDispute,
  'found-span': foundSpan,
  inherit,
  identify,
  ping,
};

type Shared = RequestDeclaration<StorageRequest, StorageResponse>;
type Whole = Declaration<Kind> & Shared & Required<Pick<Shared, 'keys'>>;

const WHOLE = Object.fromEntries(
  Object.entries(REQUESTS).map(([kind, own]) => [kind, { ...STORAGE_REQUESTS[kind as Kind], ...own }]),
);

/** Returns the shared and the node's own facts about a request's kind. Its functions must be called with that request only. */
export function declarationOf(request: StorageRequest): Whole {
  return WHOLE[request.kind] as Whole;
}
