// Each answered request of a storage node passes three steps:
//   1. payer    the request's origin names a user and an application           payers.ts
//   2. charge   each operation adds to the account of its subject and shape    charges.ts
//   3. log      a slow query, or an account with many conflicts, gets a line
import { type Account, clipped, type NodeReport, SlowLog, type Window } from '@synod/accounts';
import {
  ORDERED_PREFIX,
  type RequestOf,
  type ScanRange,
  type StorageRequest,
  type StorageResponse,
} from '@synod/messages';
import { SLOW_QUERY_MS_DEFAULT, type StoreSettings } from '@synod/metadata';
import { type Spent, WASTE } from '@synod/records';
import type { Clock, ErrorKind, Log, ServedRequest, Work } from '@synod/runtime';
import type { AccountedStep } from './accounted-step';
import { Bill, RATES } from './bill';
import {
  chargeClaim,
  chargeGets,
  chargeIncrements,
  chargeMutations,
  chargePage,
  chargeVote,
  rowCountOf,
} from './charges';
import { type Payer, Payers } from './payers';
import { UsedIndexes } from './used-indexes';

const REFUSALS: ReadonlySet<ErrorKind> = new Set(['overloaded', 'no-space', 'permission-denied']);
/** Errors after which the client sends the same request to another node. */
const REDIRECTS: ReadonlySet<ErrorKind> = new Set(['not-leader', 'wrong-shard']);
/** Conflicts are logged from this number in one period, if they are this share of an account's calls; or from this attempt on. */
const CONTENDED = { conflicts: 10, share: 0.1, attempt: 5 } as const;
const PAGE_PLAN = { plan: 'read a range of keys', advice: '' } as const;

/** Accounts and slow log of one storage node. */
export class NodeAccounts {
  /** Steps of the queries in progress. Their handler adds them. */
  readonly steps = new WeakMap<Work, AccountedStep>();
  readonly usedIndexes: UsedIndexes;
  private readonly payers: Payers;
  private readonly slowLog: SlowLog;
  private readonly bill = new Bill();
  private slowUs = SLOW_QUERY_MS_DEFAULT * 1_000;

  /** @param observer sees the same requests, for the rates of the console */
  constructor(
    private readonly ports: { readonly clock: Clock; readonly log: Log },
    private readonly observer?: NodeAccounts['record'],
  ) {
    this.payers = new Payers(ports.clock.monotonicUs());
    this.usedIndexes = new UsedIndexes(ports.clock.monotonicUs());
    this.slowLog = new SlowLog(ports);
  }

  configure({ replicas, slowQueryMs = SLOW_QUERY_MS_DEFAULT }: Pick<StoreSettings, 'replicas' | 'slowQueryMs'>): void {
    this.bill.replicas = replicas;
    this.slowUs = slowQueryMs * 1_000;
  }

  record(request: StorageRequest, answer: StorageResponse, served: ServedRequest): void {
    const failure = answer.kind === 'error' ? answer.error.kind : undefined;
    if (request.kind === 'attest' || (failure !== undefined && REDIRECTS.has(failure))) return;
    this.observer?.(request, answer, served);
    const { bill, payers } = this;
    const { kind } = request;
    if (served.answeredUs >= payers.ledger.dueUs) payers.ledger.advance(served.answeredUs);
    bill.payers = payers.of(served.origin);
    bill.elapsedUs = served.answeredUs - served.arrivedUs;
    bill.cpuUs = RATES.request + served.slicedUs;
    bill.isRefused = failure !== undefined && REFUSALS.has(failure);
    bill.hasFailed = failure !== undefined && !bill.isRefused && failure !== 'conflict';
    if ((bill.payers[0] as Payer).origin.partOf !== '') this.chargePart(request, served);
    else if (kind === 'get' || kind === 'get-recent' || kind === 'read') chargeGets(bill, request, answer);
    else if (kind === 'mutate') chargeMutations(bill, request, answer);
    else if (kind === 'prepare' || kind === 'commit-one-phase') chargeVote(bill, request, answer);
    else if (kind === 'query') this.chargeStep(request, answer, served);
    else if (kind === 'increment') chargeIncrements(bill, request, answer);
    else if (kind === 'claim') chargeClaim(bill, request, answer);
    else if (kind === 'changes') chargePage(bill, request.keys.key, 'watch', rowCountOf(answer));
    else if (kind === 'list' || kind === 'scan' || kind === 'survey') this.chargeList(request, answer, served);
    if (bill.conflicted.length > 0) this.logConflicts(request, served);
  }

  /** @param user the only user to report; by default all */
  report(window: Window, user?: string): NodeReport {
    const nowUs = this.ports.clock.monotonicUs();
    const { accounts, coveredUs } = this.payers.ledger.report(window, nowUs, user);
    const slowQueries = this.slowLog.since(nowUs - coveredUs, user);
    return { accounts, slowQueries, coveredMs: Math.round(coveredUs / 1_000), ownOnly: user !== undefined };
  }

  private chargeList(range: ScanRange, answer: StorageResponse, served: ServedRequest): void {
    const { bill } = this;
    if (answer.kind !== 'error') this.usedIndexes.addRange(range);
    const rows = rowCountOf(answer);
    const spent = { timeUs: bill.elapsedUs, cpuUs: bill.cpuUs, examined: rows, returned: rows };
    this.logIfSlow(chargePage(bill, range.start, 'list', rows), spent, answer, served);
  }

  /** Charges a read for a query that runs at another node. That node counts the call, its time and its rows. */
  private chargePart(request: StorageRequest, { work }: ServedRequest): void {
    const payer = this.bill.payers[0] as Payer;
    const charge = (key: Buffer | undefined, rowCount: number): void => {
      if (key !== undefined)
        payer.accountOf(key, clipped(payer.origin.partOf)).cpuUs += this.bill.cpuUs + rowCount * RATES.readRow;
    };
    if (request.kind === 'read' || request.kind === 'get') charge(request.keys[0], request.keys.length);
    else if (request.kind === 'list') charge(request.start, 1);
    else if (request.kind === 'query') charge(prefixOf(request.collection), this.steps.get(work)?.examined ?? 0);
  }

  private chargeStep({ collection }: RequestOf<'query'>, answer: StorageResponse, served: ServedRequest): void {
    const step = this.steps.get(served.work);
    // The client repeats a step with an empty result, with a timestamp or a newer definition.
    const isRepeated = answer.kind === 'queried' && answer.result.length === 0;
    if (isRepeated && step?.plan === undefined) return;
    const account = this.bill.call(prefixOf(collection), clipped(step?.shape ?? 'query'), 0, 1);
    if (step === undefined) return;
    if (step.plan !== undefined) this.usedIndexes.addPlan(collection, step.plan);
    if (isRepeated || step.earlier !== undefined) account.calls--;
    if (step.hasWastedTooMuch) account.failures++;
    const spent = step.spent();
    account.rowsExamined += step.examined;
    account.rowsReturned += step.returned;
    account.latencyUsMax = Math.max(account.latencyUsMax, spent.timeUs);
    if (step.wasted >= WASTE.warning) account.advice ??= clipped(step.describe().advice);
    if (!(step.goesOn || isRepeated) || served.work.isAbandoned?.() === true)
      this.logIfSlow(account, spent, answer, served, step);
  }

  private logIfSlow(
    account: Account,
    spent: Spent,
    answer: StorageResponse,
    served: ServedRequest,
    step?: AccountedStep,
  ): void {
    // A request that was refused before its start has only waited.
    if (spent.timeUs < this.slowUs || (this.bill.isRefused && spent.examined === 0)) return;
    account.slowCalls++;
    this.slowLog.noteQuery(account, () => {
      const { plan, advice } = step?.describe() ?? PAGE_PLAN;
      const answered = step?.hasWastedTooMuch === true ? 'failed-precondition' : 'ok';
      const outcome = answer.kind === 'error' ? answer.error.kind : answered;
      return {
        durationMs: Math.round(spent.timeUs / 100) / 10,
        cpuMs: Math.round(spent.cpuUs / 100) / 10,
        rowsExamined: spent.examined,
        rowsReturned: spent.returned,
        plan: clipped(plan),
        advice: clipped(advice),
        client: served.peer,
        outcome: served.work.isAbandoned?.() === true ? 'abandoned' : outcome,
      };
    });
  }

  private logConflicts(request: StorageRequest, { peer }: ServedRequest): void {
    const attempt = request.kind === 'prepare' || request.kind === 'commit-one-phase' ? request.attempt.attempt : 1;
    for (const account of new Set(this.bill.conflicted.splice(0))) {
      const isFrequent = account.conflicts >= Math.max(CONTENDED.conflicts, CONTENDED.share * account.calls);
      if (isFrequent || attempt >= CONTENDED.attempt) this.slowLog.noteConflicts(account, peer);
    }
  }
}

function prefixOf(collection: string): Buffer {
  return Buffer.from(`${ORDERED_PREFIX}${clipped(collection)}/`);
}
