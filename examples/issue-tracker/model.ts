// The tracker's data. Each index serves one list or one rule. The tenant comes first, so a query never meets another tenant's issues.
// The cluster keeps the rules for every writer, also for an import or the console: the shape of each schema, the checks and the references.
import { gte, ref, type Synod } from 'synod';
import * as z from 'zod';

const Name = z.string().regex(/^[\p{L}\d-]{1,40}$/u, 'use 1 to 40 letters, digits and hyphens');
export const Email = z.string().trim().toLowerCase().pipe(z.email().max(200));
export const Status = z.enum(['open', 'closed']);

const Tenant = z.object({ name: Name, lastNumber: z.int() });

const User = z.object({ tenant: Name, email: Email, name: z.string().trim().max(80).optional(), token: z.uuid() });
export type User = z.infer<typeof User>;

export const Issue = z.object({
  tenant: Name,
  number: z.int(),
  title: z.string().trim().min(1).max(200),
  status: Status,
  priority: z.enum(['low', 'normal', 'high']),
  labels: z.array(Name).max(10),
  author: Email,
  assignee: Email.nullable(),
  createdAt: z.date(),
});
export type Issue = z.infer<typeof Issue>;

const Vote = z.object({ tenant: Name, issue: z.int(), voter: Email });
export type Vote = z.infer<typeof Vote>;

/** Result of `nightly-report.ts` for one tenant. */
export interface Report {
  tenant: string;
  time: Date;
  open: number;
  opened: number;
  wanted: { number: number; title: string; votes: number }[];
}

/** Issue as the first version of the tracker stored it. */
export type OldIssue = Omit<Issue, 'priority'> & { urgent: boolean };

export type Model = Awaited<ReturnType<typeof openModel>>;

/** Declares the collections, and brings their indexes and records up to date. Every server calls it at its start. */
export async function openModel(synod: Synod) {
  const tenants = await synod.collection('tracker-tenants', {
    schema: Tenant,
    key: ['name'],
    checks: { countsUp: { lastNumber: gte(0) } },
  });
  const users = await synod.collection('tracker-users', {
    schema: User,
    key: ['tenant', 'email'],
    indexes: { byToken: { fields: ['token'], unique: true } },
    references: { tenant: ref(tenants, { name: 'tenant' }) },
  });
  const issues = await synod.collection('tracker-issues', {
    schema: Issue,
    key: ['tenant', 'number'],
    version: 2,
    indexes: {
      byStatus: ['tenant', 'status', 'createdAt'],
      byLabel: ['tenant', 'status', 'labels', 'createdAt'],
      byAssignee: ['tenant', 'status', 'assignee', 'createdAt'],
      byWords: { fields: ['tenant', 'status'], words: ['title'] },
      byTitle: { fields: ['tenant', 'title'], unique: true },
    },
    checks: { numbered: { number: gte(1) } },
    references: {
      author: ref(users, { tenant: 'tenant', email: 'author' }),
      assignee: ref(users, { tenant: 'tenant', email: 'assignee' }),
    },
    derive: (issue, before) => ({ createdAt: issue.createdAt ?? before?.createdAt ?? new Date() }),
  });
  const votes = await synod.collection('tracker-votes', {
    schema: Vote,
    key: ['tenant', 'issue', 'voter'],
    indexes: { byVoter: ['tenant', 'voter'] },
    references: {
      issue: ref(issues, { tenant: 'tenant', number: 'issue' }, { onDelete: 'cascade' }),
      voter: ref(users, { tenant: 'tenant', email: 'voter' }, { onDelete: 'cascade' }),
    },
  });
  const reports = await synod.collection<Report>('tracker-reports', { key: ['tenant', 'time'] });
  // With an id, the migration resumes after a crash, and later starts skip it. So servers of the first version must have stopped.
  await issues.migrate(withPriority, { id: 'priority' });
  return { tenants, users, issues, votes, reports };
}

function withPriority(issue: Issue | OldIssue): Issue | undefined {
  if ('priority' in issue) return undefined;
  const { urgent, ...rest } = issue;
  return { ...rest, priority: urgent ? 'high' : 'normal' };
}
