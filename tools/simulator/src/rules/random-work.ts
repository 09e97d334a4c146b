import type { Random } from '@synod/runtime';
import type { State, Work, Write } from './model';
import { type Item, keyOf, type Table, tableOf } from './tracker';

/** Numbers of ids. They are small, so that calls meet each other. */
const IDS: Readonly<Record<Table, number>> = { teams: 3, users: 3, tasks: 14, labels: 3, notes: 8 };
const TABLE_SHARES: readonly Table[] = [
  'teams',
  'users',
  'users',
  'tasks',
  'tasks',
  'tasks',
  'labels',
  'notes',
  'notes',
];

/** Draws the writes of one call. Most fit a recent state, so that they succeed unless they lose a race. */
export class RandomWork {
  constructor(
    private readonly random: Random,
    private readonly recent: State,
    /** Name of the call. */
    private readonly by: string,
  ) {}

  any(): Work {
    const kind = this.random.below(10);
    if (kind < 6) return { way: 'alone', writes: [this.write()] };
    if (kind === 6) return { way: 'transaction', writes: this.family() };
    const writes = Array.from({ length: 1 + this.random.below(3) }, () => this.write());
    return { way: kind === 7 ? 'transaction' : 'forgiving', writes };
  }

  /** Returns a put or a deletion of a given task. Several at once form a chain. */
  linkOf(id: number): Work {
    const item = { ...this.item('tasks'), id, ...(this.oneIn(4) && { parent: id }) };
    const write = this.oneIn(8) ? deletionOf('tasks', item) : putOf('tasks', item);
    return { way: 'alone', writes: [write] };
  }

  /** Returns a deletion of a parent, and the write of a child that names it. */
  rivals(): [Work, Work] {
    const table = this.pick(['users', 'tasks', 'notes'] as const);
    const child = this.item(table);
    const parents = {
      users: deletionOf('teams', { id: child['team'] ?? 0 }),
      tasks: this.oneIn(2)
        ? deletionOf('tasks', { id: child['parent'] ?? 0 })
        : deletionOf('users', { team: child['team'] ?? 0, id: child['owner'] ?? 0 }),
      notes: deletionOf('tasks', { id: child['task'] ?? 0 }),
    };
    return [
      { way: this.pick(['alone', 'forgiving'] as const), writes: [parents[table]] },
      { way: this.pick(['alone', 'transaction'] as const), writes: [putOf(table, child)] },
    ];
  }

  /** Returns deletions or updates of some records of one collection, for a bulk change. Each has a name of its own. */
  bulk(): Map<string, Write> {
    const isDeletion = this.oneIn(3);
    const table = this.pick<Table>(isDeletion ? ['tasks', 'notes', 'labels'] : ['tasks', 'notes']);
    const writes = new Map<string, Write>();
    for (let count = isDeletion ? 3 : 5; count > 0; count--) {
      const stored = keyOf(table, this.stored(table) ?? this.item(table));
      const by = `${this.by}.${stored['id']}`;
      const fields = Object.entries(this.item(table)).filter(([field]) => field !== 'expires' && this.oneIn(3));
      const update: Write = { kind: 'update', table, items: [{ ...Object.fromEntries(fields), ...stored, by }] };
      writes.set(by, isDeletion ? deletionOf(table, stored) : update);
    }
    return writes;
  }

  private write(): Write {
    const table = this.pick(TABLE_SHARES);
    const item = this.item(table);
    const stored = keyOf(table, this.stored(table) ?? item);
    const kind = this.random.below(12);
    if (kind < 4) return putOf(table, item);
    if (kind < 7) return { kind: 'insert', table, items: table === 'tasks' ? this.tree(item) : [item] };
    if (kind < 8) return deletionOf(table, stored);
    if (kind < 10 || (table !== 'tasks' && table !== 'notes')) {
      const fields = Object.entries(item).filter(([field]) => field !== 'expires' && this.oneIn(2));
      return { kind: 'update', table, items: [{ ...Object.fromEntries(fields), ...stored, by: this.by }] };
    }
    // The increment of `task` gives a note another parent.
    const field = table === 'notes' && this.oneIn(2) ? 'task' : 'points';
    return { kind: 'increment', table, items: [stored], amounts: { [field]: this.pick([-2, -1, 1, 2]) } };
  }

  /** Returns one task, or a child before its parent. */
  private tree(task: Item): Write['items'] {
    const id = this.random.below(IDS.tasks);
    return id === task['id'] || this.oneIn(2) ? [task] : [{ ...this.item('tasks'), id, parent: task['id'] ?? 0 }, task];
  }

  /** Returns puts of a task, its owner, and the team that the owner leads. Each comes before its parent. */
  private family(): Write[] {
    const [team, id] = [this.random.below(IDS.teams), this.random.below(IDS.users)];
    const { by } = this;
    return [
      putOf('tasks', { ...this.item('tasks'), team, owner: id }),
      putOf('users', { team, id, by }),
      putOf('teams', { id: team, lead: this.oneIn(2) ? id : null, by }),
    ];
  }

  private item(table: Table): Item {
    const common = { id: this.random.below(IDS[table]), by: this.by };
    const maybe = (parents: Table): Item[string] => (this.oneIn(3) ? null : this.idIn(parents));
    switch (table) {
      case 'teams':
        return { ...common, lead: this.oneIn(2) ? null : this.idIn('users') };
      case 'users':
        return { ...common, team: this.idIn('teams') };
      case 'labels':
        return { ...common, expires: this.oneIn(3) };
      case 'notes': {
        const points = this.oneIn(8) ? 4 : this.random.below(4);
        return { ...common, task: this.idIn('tasks'), label: maybe('labels'), points, expires: !this.oneIn(3) };
      }
      case 'tasks': {
        const user = this.oneIn(4) ? undefined : this.stored('users');
        const [team, owner] = user ? [user['team'] ?? 0, user['id'] ?? 0] : [maybe('teams'), maybe('users')];
        const points = this.oneIn(12) ? -1 : this.random.below(3);
        return { ...common, team, owner, parent: maybe('tasks'), points, urgent: this.oneIn(4) };
      }
    }
  }

  private idIn(table: Table): Item[string] {
    return (this.oneIn(8) ? undefined : this.stored(table))?.['id'] ?? this.random.below(IDS[table]);
  }

  private stored(table: Table): Item | undefined {
    const items = [...this.recent.items].filter(([name, { id }]) => tableOf(name) === table && Number(id) < IDS[table]);
    return items.length === 0 ? undefined : this.pick(items)[1];
  }

  private oneIn(count: number): boolean {
    return this.random.below(count) === 0;
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)] as T;
  }
}

export function putOf(table: Table, item: Item): Write {
  return { kind: 'put', table, items: [item] };
}

export function deletionOf(table: Table, item: Item): Write {
  return { kind: 'delete', table, items: [keyOf(table, item)] };
}
