import type { AliasedSetting } from '@synod/service-kit';
import * as z from 'zod';
import { etcd } from './schemas';

/** Feature gates of etcd 3.6 that a member implements. Both protect data, and `AllAlpha` sets both. */
const WITH_EFFECT = ['InitialCorruptCheck', 'CompactHashCheck'] as const;
export type FeatureGate = (typeof WITH_EFFECT)[number];

/** Feature gates of etcd that cause a line in the log and nothing else. None of them restricts access or protects data. */
export const GATES_WITHOUT_EFFECT = [
  'AllBeta',
  'LeaseCheckpoint',
  'LeaseCheckpointPersist',
  'SetMemberLocalAddr',
  'StopGRPCServiceOnDefrag',
  'TxnModeWriteWithSharedBuffer',
];

const KNOWN = [...WITH_EFFECT, 'AllAlpha', ...GATES_WITHOUT_EFFECT].sort();

const gates = z
  .string({ error: 'Name=true or Name=false is wanted, with commas' })
  .transform((text, context): ReadonlyMap<string, boolean> => {
    try {
      return new Map(text.split(',').flatMap((pair) => (pair.trim() === '' ? [] : [readGate(pair)])));
    } catch (error) {
      context.addIssue({ code: 'custom', message: (error as Error).message });
      return z.NEVER;
    }
  })
  .optional()
  .describe(`feature gates of etcd, Name=true,…; with effect: ${WITH_EFFECT.join(', ')}`);

/** As in etcd, repeated flags add up. If the last one won, it could silently turn a check off. */
export const featureGates: AliasedSetting<typeof gates> = { ...etcd('featureGates', gates), addsUp: true };

/** @throws {RangeError} unless `pair` is a known gate with a boolean value */
function readGate(pair: string): readonly [string, boolean] {
  const [name = '', ...rest] = pair.split('=').map((part) => part.trim());
  const value = rest.join('=');
  if (!KNOWN.includes(name)) {
    throw new RangeError(`${JSON.stringify(name)} is not a feature gate; there are ${KNOWN.join(', ')}`);
  }
  if (!/^(true|t|1|false|f|0)$/i.test(value)) throw new RangeError(`write ${name}=true or ${name}=false`);
  return [name, /^[t1]/i.test(value)];
}
