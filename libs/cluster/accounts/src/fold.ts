import { type Account, type Labels, merged, OTHERS } from './account';

/**
 * Stages of folding. Each keeps the largest accounts, in its share of the room, and takes some labels from the rest. The user goes last, so
 * a user with a million small shapes still shows as one large account.
 */
const STAGES: readonly { readonly share: number; readonly dropped: Partial<Labels> }[] = [
  { share: 1 / 2, dropped: { shape: null } },
  { share: 1 / 8, dropped: { name: null } },
  { share: 1 / 8, dropped: { application: null, namespace: null, kind: null } },
  { share: 1 / 4, dropped: OTHERS },
];

/** Figures by which an account can be large. A contended record may cost little processor time. */
const MEASURES = ['cpuUs', 'timeUs', 'calls', 'rowsExamined', 'writtenBytes', 'conflicts', 'refusals'] as const;

/** Returns at most `countMax` accounts with the same totals. */
export function folded(accounts: readonly Account[], countMax: number): readonly Account[] {
  if (accounts.length <= countMax) return accounts;
  const totals = MEASURES.map((measure) => accounts.reduce((sum, account) => sum + account[measure], 0) || 1);
  const sizeOf = (account: Account): number =>
    MEASURES.reduce((largest, measure, at) => Math.max(largest, account[measure] / (totals[at] as number)), 0);
  const kept: Account[] = [];
  let rest = accounts;
  for (const { share, dropped } of STAGES) {
    if (kept.length + rest.length <= countMax) break;
    const bySize = rest
      .map((account) => ({ account, size: sizeOf(account) }))
      .sort((a, b) => b.size - a.size)
      .map(({ account }) => account);
    kept.push(...bySize.splice(0, Math.floor(share * (countMax - 1))));
    rest = merged(bySize, (labels) => ({ ...labels, ...dropped }));
  }
  return merged([...kept, ...rest]);
}
