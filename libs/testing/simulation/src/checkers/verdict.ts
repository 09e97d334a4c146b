import { historyLines, type Operation } from './history';

/** Evidence of a consistency violation: an observation that a correct system cannot produce. */
export interface Anomaly {
  /** Name of the anomaly in the literature, if it has one. */
  readonly name: string;
  /** Description of the anomaly, with the values involved. */
  readonly detail: string;
  /** Operations that prove the anomaly. */
  readonly operations: readonly Operation<unknown, unknown>[];
}

/**
 * Result of a checker. `undecided` means that the checker could neither confirm nor refute the history. If this happens often, use shorter
 * histories.
 */
export type Verdict =
  | { readonly verdict: 'legal' }
  | { readonly verdict: 'illegal'; readonly anomalies: readonly Anomaly[] }
  | { readonly verdict: 'undecided'; readonly reason: string };

export const LEGAL: Verdict = { verdict: 'legal' };

export function verdictOf(anomalies: readonly Anomaly[]): Verdict {
  return anomalies.length === 0 ? LEGAL : { verdict: 'illegal', anomalies };
}

/** Returns the worst of several verdicts: illegal, then undecided, then legal. */
export function worstOf(verdicts: readonly Verdict[]): Verdict {
  const anomalies = verdicts.flatMap((verdict) => (verdict.verdict === 'illegal' ? verdict.anomalies : []));
  if (anomalies.length > 0) return { verdict: 'illegal', anomalies };
  return verdicts.find((verdict) => verdict.verdict === 'undecided') ?? LEGAL;
}

/** Returns a verdict as text for a failure report. */
export function verdictLines(verdict: Verdict): string[] {
  switch (verdict.verdict) {
    case 'legal':
      return ['legal'];
    case 'undecided':
      return [`undecided: ${verdict.reason}`];
    case 'illegal':
      return verdict.anomalies.flatMap(({ name, detail, operations }) => [
        `${name}: ${detail}`,
        ...historyLines(operations).map((line) => `  ${line}`),
      ]);
  }
}
