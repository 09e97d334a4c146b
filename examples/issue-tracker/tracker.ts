// What the users of the tracker can do. A mail is enqueued in the transaction that it reports, so there is never one without the other.
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import {
  allOf,
  countOf,
  has,
  hasWords,
  many,
  one,
  type QueryCondition,
  relevance,
  type Synod,
  type Transaction,
} from 'synod';
import * as z from 'zod';
import { Email, Issue, type Model, type Report, Status, type User } from './model.js';

export const Draft = Issue.pick({ title: true, priority: true, labels: true });
export const Change = Issue.pick({
  title: true,
  status: true,
  priority: true,
  labels: true,
  assignee: true,
}).exactPartial();
export const Filter = z.object({
  status: Status.default('open'),
  label: z.string().optional(),
  assignee: Email.optional(),
  priority: Issue.shape.priority.optional(),
  /** Someone who has voted for the issue. */
  voter: Email.optional(),
  /** Words of the title, in any order. The last one may be unfinished. */
  text: z.string().trim().max(200).optional(),
});
export type Filter = z.infer<typeof Filter>;

export interface Mail {
  readonly to: string;
  readonly text: string;
}

export interface Total {
  readonly assignee: string | null;
  readonly count: number;
  readonly oldest: Date | null;
}

/** Request that the tracker refuses, with its HTTP status. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

const PAGE_ISSUES = 20;
/** A count reads the entries that it counts, so the page says "1000+" from here on. */
const COUNT_MAX = 1_000;

export class Tracker {
  constructor(
    private readonly synod: Synod,
    private readonly model: Model,
  ) {}

  /** Creates a tenant with its first user. */
  signUp(tenant: string, email: string, name?: string): Promise<User> {
    return this.synod.transaction(async (tx) => {
      await this.model.tenants.in(tx).insert({ name: tenant, lastNumber: 0 });
      return this.addUser(tx, tenant, email, name);
    });
  }

  invite({ tenant }: User, email: string, name?: string): Promise<User> {
    return this.synod.transaction((tx) => this.addUser(tx, tenant, email, name));
  }

  async userOf(token: string): Promise<User> {
    const user = await this.model.users.findOne({ token });
    if (user === undefined) throw new Refusal(401, 'Sign up, or open the link from your invitation.');
    return user;
  }

  /** Adds an issue with the tenant's next number. A refused issue uses up no number. */
  open({ tenant, email }: User, draft: z.infer<typeof Draft>): Promise<Issue> {
    const { tenants, issues } = this.model;
    return this.synod.transaction(async (tx) => {
      await tenants.in(tx).get({ name: tenant }, { lock: true }); // Concurrent calls take turns instead of conflicting.
      const { lastNumber: number } = await tenants
        .in(tx)
        .update({ name: tenant }, (old) => ({ ...old, lastNumber: old.lastNumber + 1 }));
      return issues.in(tx).insert({ ...draft, tenant, number, status: 'open', author: email, assignee: null });
    });
  }

  /** Changes an issue, and mails its author and its assignee, unless they made the change. */
  change({ tenant, email }: User, number: number, change: z.infer<typeof Change>): Promise<Issue> {
    return this.synod.transaction(async (tx) => {
      const issue = await this.model.issues.in(tx).update({ tenant, number }, change);
      const text = `${email} changed #${number}: ${issue.title} (${issue.status})`;
      for (const to of new Set([issue.author, issue.assignee]))
        if (to !== null && to !== email) tx.enqueue('tracker-mail', { to, text } satisfies Mail);
      return issue;
    });
  }

  /** Adds a user's vote for an issue. A second vote replaces the first. */
  vote({ tenant, email }: User, number: number): Promise<object> {
    return this.model.votes.put({ tenant, issue: number, voter: email });
  }

  /** Deletes an issue with its votes, and reports whether it existed. */
  remove({ tenant }: User, number: number): Promise<boolean> {
    return this.model.issues.delete({ tenant, number });
  }

  /** Lets the cluster write the reports every night. Every server calls it, and each night has one run. */
  async scheduleReports(): Promise<void> {
    const program = fileURLToPath(new URL('nightly-report.ts', import.meta.url));
    await this.synod.queues.schedule('tracker-report', { cron: '0 3 * * *', job: { program } });
  }

  latestReport({ tenant }: User): Promise<Report | undefined> {
    return this.model.reports.find({ tenant }, { sort: { time: 'desc' } }).first();
  }

  /** Closes all open issues with a label, without mails, and returns their number. */
  async closeAll(user: User, label: string): Promise<number> {
    const labelled = this.model.issues.find(this.conditionOf(user, { status: 'open', label }));
    return (await labelled.updateMany({ status: 'closed' })).changed;
  }

  list(user: User, filter: Filter, after?: string | null) {
    return this.query(user, filter).page({ limit: PAGE_ISSUES, after });
  }

  /** Yields a page now, and again whenever any server has changed it. */
  follow(user: User, filter: Filter, options: { after?: string | null; signal: AbortSignal }) {
    return this.query(user, filter).live({ limit: PAGE_ISSUES, ...options });
  }

  /** Returns each assignee's number of matching issues, and the time of the oldest. The storage nodes add them up. */
  async totals(user: User, filter: Filter): Promise<Total[]> {
    const groups = await this.model.issues
      .find(this.conditionOf(user, filter))
      .aggregate({ by: ['assignee'], min: ['createdAt'] });
    return groups.map(({ group, count, min }) => ({ assignee: group.assignee, count, oldest: min.createdAt }));
  }

  /** Counts in one snapshot, so that an issue which is being closed counts once. */
  counts({ tenant }: User, at?: bigint): Promise<{ open: number; closed: number }> {
    return this.synod.snapshot(
      async (now) => {
        const count = (status: Issue['status']) =>
          this.model.issues.in(now).find({ tenant, status }).count({ limit: COUNT_MAX });
        const [open, closed] = await Promise.all([count('open'), count('closed')]);
        return { open, closed };
      },
      { at },
    );
  }

  /** Yields the counts now, and again after each change of the tenant's issues. With `progress`, a watch begins with an empty batch. */
  async *followCounts(user: User, signal: AbortSignal) {
    for await (const { timestamp } of this.model.issues.watch({ tenant: user.tenant }, { progress: true, signal }))
      yield this.counts(user, timestamp);
  }

  /** Returns the issues with their authors and their numbers of votes. `select` keeps the author's token out of the list. */
  private query(user: User, filter: Filter) {
    const { users, issues, votes } = this.model;
    return issues.find(this.conditionOf(user, filter), {
      // Without a search, all issues are equally relevant.
      sort: { ...relevance(), createdAt: 'desc' },
      include: {
        author: one(users, { tenant: 'tenant', email: 'author' }, { select: ['email', 'name'] }),
        votes: countOf(votes, { tenant: 'tenant', issue: 'number' }, { limit: COUNT_MAX }),
      },
    });
  }

  /** Combines the filters that are set. A condition refuses `undefined`, so the others are left out. */
  private conditionOf(
    { tenant }: User,
    { status, label, assignee, priority, voter, text }: Filter,
  ): QueryCondition<Issue> {
    const own = {
      tenant,
      status,
      ...(label !== undefined && { labels: label }),
      ...(assignee !== undefined && { assignee }),
      ...(priority !== undefined && { priority }),
      ...(text && { title: hasWords(text, { prefix: true }) }),
    };
    if (voter === undefined) return own;
    const votes = many(this.model.votes, { tenant: 'tenant', issue: 'number' }, { where: { voter } });
    // A person votes for few of the issues, so reading the votes first is cheaper than testing issue after issue.
    return allOf(own, has(votes, { lead: 'related' }));
  }

  private async addUser(tx: Transaction, tenant: string, email: string, name?: string): Promise<User> {
    const user = await this.model.users.in(tx).insert({ tenant, email, ...(name && { name }), token: randomUUID() });
    tx.enqueue('tracker-mail', { to: user.email, text: `Welcome to ${tenant}. Open /#${user.token}` } satisfies Mail);
    return user;
  }
}
