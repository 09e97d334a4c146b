import path from 'node:path';
import type { Tickets } from '../collections/tickets';
import { type Postgres, postgresProgram } from '../store/peers';
import { inBatches } from './record-rows';
import type { Row } from './round';
import { runProgram, type SingleProcess } from './single-process';

/** Commands that write files and read them back, against PostgreSQL's. Its records are `jsonb`, with the same key and indexes. */
export class FileRows {
  constructor(
    private readonly folder: string,
    private readonly postgres: Postgres | undefined,
    private readonly tickets: Tickets,
  ) {}

  async loadPeer(): Promise<void> {
    const pool = this.postgres?.pool;
    if (pool === undefined) return;
    await pool.query(tableText('tickets'));
    await inBatches(this.tickets, (batch) =>
      pool.query('insert into tickets select jsonb_array_elements($1)', [JSON.stringify(batch)]),
    );
  }

  /** Returns the rows for a cluster that holds only the tickets. */
  saving(cluster: SingleProcess): Row[] {
    const all = { count: this.tickets.count, unit: 'record', isNeeded: true } as const;
    return [
      {
        name: 'export',
        ...all,
        ours: () =>
          runProgram(cluster.command('collection', 'export', 'tickets', '--declaration'), this.at('export.jsonl')),
        peer: this.peer('psql', '-c', `\\copy tickets to '${this.at('export.txt')}'`),
      },
      {
        name: 'backup',
        ...all,
        ours: () => runProgram(cluster.command('backup', 'save', this.at('backup'))),
        peer: this.peer('pg_dump', '-Fc', '-Z1', '-f', this.at('dump')),
      },
    ];
  }

  /** Returns the row that creates the collection from its export, in a cluster that lacks it. */
  importing(cluster: SingleProcess): Row {
    return {
      name: 'import',
      count: this.tickets.count,
      unit: 'record',
      ours: () => runProgram(cluster.command('collection', 'import', 'tickets', this.at('export.jsonl'))),
      peer: this.peer('psql', '-c', tableText('copy'), '-c', `\\copy copy from '${this.at('export.txt')}'`),
    };
  }

  /** Returns the row for an empty cluster. */
  async restoring(cluster: SingleProcess): Promise<Row> {
    await this.postgres?.pool.query('create database restored');
    return {
      name: 'restore',
      count: this.tickets.count,
      unit: 'record',
      ours: () => runProgram(cluster.command('backup', 'restore', this.at('backup'))),
      peer: this.peer('pg_restore', '-d', 'restored', this.at('dump')),
    };
  }

  private peer(program: string, ...args: string[]): Row['peer'] {
    return postgresPeer(this.postgres, program, ...args);
  }

  private at(name: string): string {
    return path.join(this.folder, name);
  }
}

/** Returns a peer that runs one of PostgreSQL's commands. */
export function postgresPeer(server: Postgres | undefined, program: string, ...args: string[]): Row['peer'] {
  if (server === undefined) return undefined;
  const strict = program === 'psql' ? ['-v', 'ON_ERROR_STOP=1'] : [];
  const command = [
    postgresProgram(program),
    '-h',
    '127.0.0.1',
    '-p',
    `${server.port}`,
    '-U',
    'postgres',
    ...strict,
    ...args,
  ];
  return { name: 'PostgreSQL', server, work: () => runProgram(command) };
}

function tableText(name: string): string {
  return `create table ${name} (d jsonb);
    create unique index on ${name} ((d->>'_id'));
    create index on ${name} ((d->>'project'), (d->>'createdAt'));
    create index on ${name} ((d->>'assignee'));
    create unique index on ${name} ((d->>'slug'))`;
}
