/** Use of the cluster by one job, or by all jobs of one user. */
interface Usage {
  readonly runningCount: number;
  /** Sequence number of the latest attempt assigned to this job or user; 0 if none was assigned yet. */
  readonly lastTurn: number;
}

/**
 * Chooses the job for a free slot. Picks the user with the fewest running attempts. Among that user's jobs, again picks the one with the
 * fewest running attempts. Ties are served round-robin, so a small job can overtake a large job even on a single slot.
 * @param candidates jobs that have a task to start, oldest first
 * @param all all running jobs, for counting the attempts of each user
 */
export function nextInTurn<J extends Usage & { readonly owner: string }>(
  candidates: Iterable<J>,
  all: Iterable<J>,
): J | undefined {
  const users = new Map<string, { runningCount: number; lastTurn: number }>();
  for (const { owner, runningCount, lastTurn } of all) {
    const user = users.get(owner) ?? { runningCount: 0, lastTurn: 0 };
    user.runningCount += runningCount;
    user.lastTurn = Math.max(user.lastTurn, lastTurn);
    users.set(owner, user);
  }
  const userOf = (job: J): Usage => users.get(job.owner) ?? job;
  let best: J | undefined;
  for (const job of candidates) {
    if (best === undefined || (compare(userOf(job), userOf(best)) || compare(job, best)) < 0) best = job;
  }
  return best;
}

function compare(a: Usage, b: Usage): number {
  return a.runningCount - b.runningCount || a.lastTurn - b.lastTurn;
}
