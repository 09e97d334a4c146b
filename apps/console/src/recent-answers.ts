import { hash } from 'node:crypto';
import { isKind } from './failure';

/** Number of changes whose answers are kept. People make these changes, so the number covers hours. */
const KEPT_MAX = 1_000;

/** Answers to recent changes for which the cluster takes no id. A browser that has lost an answer can thus send its request again. */
export class RecentAnswers {
  private readonly answers = new Map<string, Promise<object>>();

  /** Runs a change, unless an equal request may have had an effect. Returns the answer to the first such request. */
  once(request: unknown, change: () => Promise<object>): Promise<object> {
    const { answers } = this;
    const key = hash('sha256', JSON.stringify(request));
    const answer = answers.getOrInsertComputed(key, () =>
      change().catch((error: unknown) => {
        if (!isKind(error, 'outcome-unknown')) answers.delete(key);
        throw error;
      }),
    );
    const [oldest = ''] = answers.keys();
    if (answers.size > KEPT_MAX) answers.delete(oldest);
    return answer;
  }
}
