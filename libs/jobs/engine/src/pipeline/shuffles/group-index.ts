import { types } from 'node:util';
import { isDecimal } from '../../values/decimal';
import { bareKey } from '../../values/encoding';
import { daysOf, nanosOf, type Time, timeKindOf } from '../../values/times';

/** Node of a trie, with one level for each part of a key. */
interface Node<Group> {
  group: Group | undefined;
  children: Map<unknown, Node<Group>> | undefined;
}

/** Marks in the path of a key. They keep a tuple apart from its only part, and a Date from its number. */
const TUPLE = Symbol('tuple');
const DATE = Symbol('Date');
const TEMPORAL = Symbol('Temporal');
const DECIMAL = Symbol('Decimal');
const BYTES = Symbol('bytes');

/**
 * Groups of a map task by their keys. To find a group needs no encoded key, which would cost more than the rest of a row's way.
 * Equal keys of two forms, such as 1 and 1n, get two groups here, and meet in the reduce task.
 */
export class GroupIndex<Group> {
  /** Groups in the order of their first rows. */
  groups: Group[] = [];
  private root: Node<Group> = { group: undefined, children: undefined };

  /** @param create returns the group for a new key, and throws if the key is invalid */
  constructor(private readonly create: (key: unknown) => Group) {}

  of(key: unknown): Group {
    let node = this.root;
    if (!Array.isArray(key)) node = below(node, key);
    else {
      node = child(node, TUPLE);
      for (const part of key) node = below(node, part);
    }
    if (node.group === undefined) this.groups.push((node.group = this.create(key)));
    return node.group;
  }

  clear(): void {
    this.groups = [];
    this.root = { group: undefined, children: undefined };
  }
}

function below<Group>(node: Node<Group>, part: unknown): Node<Group> {
  if (typeof part !== 'object' || part === null) return child(node, part);
  if (types.isDate(part)) return child(child(node, DATE), bareKey(part).getTime());
  if (isDecimal(part)) return child(child(child(node, DECIMAL), part.scale), part.units);
  const kind = timeKindOf(part);
  if (kind !== undefined) {
    const count = kind === 'day' ? daysOf(part as Temporal.PlainDate) : nanosOf(part as Time);
    return child(child(child(node, TEMPORAL), kind), count);
  }
  if (!types.isUint8Array(part)) return child(node, part);
  return child(child(node, BYTES), Buffer.from(bareKey(part)).toString('latin1'));
}

function child<Group>(node: Node<Group>, edge: unknown): Node<Group> {
  node.children ??= new Map();
  let next = node.children.get(edge);
  if (next === undefined) node.children.set(edge, (next = { group: undefined, children: undefined }));
  return next;
}
