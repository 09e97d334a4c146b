import { connect, recordType } from 'synod';

export interface User {
  id: number;
  name: string;
}

export interface Issue {
  id: number;
  title: string;
  status: 'open' | 'closed';
  authorId: number;
  hours: number;
  labels: string[];
  createdAt: Date;
}

export const synod = await connect();

export const users = await synod.collection('users', { key: ['id'], schema: recordType<User>() });
await users.insertMany([
  { id: 1, name: 'Ada' },
  { id: 2, name: 'Bob' },
]);

export const issues = await synod.collection('issues', {
  key: ['id'],
  schema: recordType<Issue>(),
  indexes: { byStatus: ['status'], byAuthor: ['authorId'] },
});
await issues.insertMany([
  {
    id: 1,
    title: 'Slow search',
    status: 'open',
    authorId: 1,
    hours: 3,
    labels: ['bug'],
    createdAt: new Date('2026-01-05'),
  },
  {
    id: 2,
    title: 'Dark theme',
    status: 'open',
    authorId: 2,
    hours: 5,
    labels: ['ui'],
    createdAt: new Date('2026-02-10'),
  },
  {
    id: 3,
    title: 'Broken link',
    status: 'closed',
    authorId: 1,
    hours: 1,
    labels: ['bug', 'ui'],
    createdAt: new Date('2026-02-20'),
  },
]);
