import { not, recordType } from '@synod/sdk';

/** Record of the simulated applications. */
export interface Item {
  readonly id: number;
  readonly group: number;
  readonly email: string | null;
  readonly code: number;
  readonly tags: readonly string[];
  /** Names of all writes of the record, oldest first. */
  readonly log: readonly string[];
}

export const ITEMS = 'items';
/** Group into which a transaction inserts only after it has counted fewer than `CAPPED_MAX` members. */
export const CAPPED = -1;
export const CAPPED_MAX = 2;

export const OLD_RELEASE = {
  schema: recordType<Item>(),
  key: ['id'],
  indexes: { byGroup: ['group'], byEmail: { fields: ['email'], unique: true } },
} as const;

/** Codes are sometimes equal, and addresses may differ only in case. So some builds of `byCode` and `byMailbox` fail. */
export const NEW_RELEASE = {
  ...OLD_RELEASE,
  indexes: {
    ...OLD_RELEASE.indexes,
    byTag: { fields: ['tags', 'group'], stores: ['log'] },
    byCode: { fields: ['code'], unique: true },
    byMailbox: { fields: ['email'], unique: true, where: { group: not(0) }, ignoreCase: true },
  },
} as const;
