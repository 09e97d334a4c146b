import type { CoordinationSource } from '@synod/metadata';
import type { WaitPorts } from '@synod/runtime';
import type { StoreClient } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';
import type { BackupFolder, BadFile } from '../files';
import type { Manifest } from '../manifest';
import type { OnProgress } from '../progress';

export type FollowEvent =
  /** The folder can restore the moment `savedTs`, and nothing has changed from then until `ts`. */
  | { readonly kind: 'current'; readonly ts: Timestamp; readonly savedTs: Timestamp }
  | { readonly kind: 'full-begun' }
  | { readonly kind: 'full-saved'; readonly manifest: Manifest }
  /** A file is missing, damaged or unreadable. If the latest moment needs it, the follower repairs the folder. */
  | { readonly kind: 'damage'; readonly error: BadFile }
  /** The folder has lost changes after this timestamp. The follower asks the store for them again. */
  | { readonly kind: 'rewound'; readonly afterTs: Timestamp }
  /** The store has forgotten the changes after this timestamp. A new full backup follows. */
  | { readonly kind: 'gap'; readonly afterTs: Timestamp }
  /** The coordination service has forgotten the changes after this timestamp. A new full backup follows. */
  | { readonly kind: 'coordination-gap'; readonly afterTs: Timestamp }
  /** The coordination service has changed at unknown times between two timestamps. Only the store can be restored in between. */
  | { readonly kind: 'leap'; readonly afterTs: Timestamp; readonly throughTs: Timestamp }
  /** The cluster or the folder has failed. The follower tries again. */
  | { readonly kind: 'interrupted'; readonly error: Error };

export interface FollowOptions {
  /** Time after which a change is written to the folder. */
  readonly intervalMs: number;
  /** Age of the latest full backup at which the next begins. It bounds the changes that a restore must read. */
  readonly fullEveryMs: number;
  /** Time for which a moment stays restorable; by default for ever. */
  readonly keepMs?: number | undefined;
  /** Number of small segments at which they are merged before their hour is over. */
  readonly mergeCount?: number | undefined;
  readonly signal: AbortSignal;
  readonly report: (event: FollowEvent) => void;
  /** Coordination service. Without it, the folder has the store alone. */
  readonly coordination?: CoordinationSource | undefined;
  /** Saves a full backup; by default with `saveBackup`. `onProgress` throws when the follower ends. */
  readonly saveFull?: (folder: BackupFolder, onProgress: OnProgress) => Promise<Manifest>;
}

/** Dependencies of a follower's tasks. */
export interface FollowContext extends FollowOptions {
  readonly client: StoreClient;
  readonly ports: WaitPorts;
  readonly clusterId: string;
  /** Time between two checks, and between two rounds of housekeeping. */
  readonly roundUs: number;
}
