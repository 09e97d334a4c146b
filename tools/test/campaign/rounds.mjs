// @ts-check
// The order in which a campaign runs its steps.

/** @typedef {import('./parts.mjs').Step} Step */

/**
 * @typedef {object} Campaign
 * @property {import('./ledger.mjs').Ledger} ledger
 * @property {(round: number) => Step[]} stepsOf
 * @property {(step: Step, round: number) => Promise<void>} run function that runs a step, and adds its result to the ledger
 * @property {() => number} secondsLeft
 * @property {number} rounds number of the last round
 * @property {number} lanes number of steps that run at once
 */

/**
 * Runs the steps that have no verdict yet, round by round, until the time or the rounds are over.
 * @param {Campaign} campaign
 */
export async function runRounds(campaign) {
  const { ledger, stepsOf, rounds, secondsLeft } = campaign;
  /** Names of the steps that lack a tool or the time. Later rounds would fare no better. */
  const givenUp = new Set();
  for (let round = 1; round <= rounds && secondsLeft() > 0; round++) {
    const steps = stepsOf(round).filter(({ name }) => !givenUp.has(name));
    if (steps.length === 0) return;
    const open = () => steps.filter(({ name }) => !ledger.isDone(round, name));
    await runRound(campaign, round, new Set(open()));
    for (const { name } of open()) givenUp.add(name);
  }
}

/**
 * @param {Campaign} campaign
 * @param {number} round
 * @param {Set<Step>} waiting
 */
async function runRound(campaign, round, waiting) {
  /** @type {Map<Step, Promise<unknown>>} */
  const running = new Map();
  while (waiting.size + running.size > 0) {
    const step = nextStep(campaign, [...waiting], [...running.keys()]);
    if (step !== undefined) {
      waiting.delete(step);
      running.set(
        step,
        campaign.run(step, round).then(() => running.delete(step)),
      );
    } else if (running.size > 0) await Promise.race(running.values());
    else return;
  }
}

/**
 * Returns the step to start now, if there is one. It belongs to the part that has had the least time on this code.
 * @param {Campaign} campaign
 * @param {readonly Step[]} waiting
 * @param {readonly Step[]} running
 */
function nextStep({ ledger, lanes, secondsLeft }, waiting, running) {
  if (running.length >= lanes || running.some(({ alone }) => alone)) return undefined;
  /** @type {Map<string, number>} */
  const spent = new Map();
  for (const { stage, seconds } of ledger.entries()) spent.set(stage, (spent.get(stage) ?? 0) + seconds);
  // A long step waits until the other parts have had some time too.
  /** @param {Step} step */
  const turnOf = ({ part, secondsMin = 0 }) => (spent.get(part) ?? 0) + secondsMin / 2;
  const [step] = waiting
    .filter(({ name, secondsMin = 0 }) => Math.max(secondsMin, ledger.secondsOf(name)) < secondsLeft())
    // The steps of one area add to the same totals.
    .filter(({ part, subject }) => !running.some((other) => other.part === part && other.subject === subject))
    .sort((a, b) => turnOf(a) - turnOf(b));
  return step?.alone === true && running.length > 0 ? undefined : step;
}
