// Relations as JSON, for gRPC, the command line and the console. The name of the function holds the collection, and `on` its second argument:
//   {"$one":"customers","on":{"id":"customerId"},"where":{"country":"DE"}}
//   {"$sumOf":"orders","on":{"customerId":"id"},"field":"cents"}
// A condition holds one as {"$has":RELATION}, where the relation may also have "lead".
import { operatorsIn, parseOperators } from '../conditions/condition-json';
import { CONDITION_MAX } from '../conditions/operators';
import { checkName } from '../definition';
import { describe, QueryError } from '../field-error';
import { Layout } from '../layout';
import { decodeSort, Ordering, RELEVANCE } from '../ordering';
import type { Relation } from '../plans/query';
import { type Fields, isPlain, parseRecord } from '../record-json';
import { INCLUDE_MAX, RELATION_OPTIONS, RelationCall, TOTALS } from './relation';

/** Query that a person has written, before its related collections are open. */
export interface WrittenQuery {
  /** Names of the related collections. The caller needs the right to read each. */
  readonly collections: readonly string[];
  /** Returns the condition of `find`, and its option `include` if the query has one. */
  bind(targetOf: (collection: string) => unknown): { readonly condition: unknown; readonly include?: Fields };
}

const EXAMPLE = '{"$one":"users","on":{"id":"owner"}}';
const KINDS = Object.keys(RELATION_OPTIONS) as readonly Relation['kind'][];

/**
 * Reads the JSON of a condition, and that of `include`.
 * @throws {SynodError} `invalid-argument`
 */
export function parseQuery(condition: string, include?: string): WrittenQuery {
  if (Buffer.byteLength(include ?? '') > CONDITION_MAX.bytes)
    throw new QueryError(`include has over ${CONDITION_MAX.bytes} bytes`);
  const bind: WrittenQuery['bind'] = (targetOf) => {
    const reader = new RelationReader(targetOf);
    return {
      condition: parseOperators(condition, 'the condition', reader.hasOperands),
      ...(include !== undefined && { include: reader.include(parseRecord(include, 'include')) }),
    };
  };
  const collections = new Set<string>();
  const trial = bind((name) => collections.add(name));
  return { collections: [...collections], bind: collections.size === 0 ? () => trial : bind };
}

class RelationReader {
  private relationCount = 0;

  constructor(private readonly targetOf: (collection: string) => unknown) {}

  readonly hasOperands = (json: unknown): readonly unknown[] => {
    const { lead, ...relation } = objectIn(json, '$has');
    if (!('$one' in relation || '$many' in relation))
      throw new QueryError(`$has needs $one or $many, as in {"$has":${EXAMPLE}}`);
    if (lead !== undefined && lead !== 'parent' && lead !== 'related')
      throw new QueryError('"lead" of $has is "parent" or "related"');
    return [this.relation(relation, '$has'), { lead }];
  };

  include(json: unknown): Fields {
    const entries = Object.entries(objectIn(json, 'include'));
    return Object.fromEntries(entries.map(([name, each]) => [name, this.relation(each, `include.${name}`)]));
  }

  private relation(json: unknown, place: string): RelationCall<unknown> {
    // The caller checks and opens each collection before `find` counts the relations.
    if (++this.relationCount > INCLUDE_MAX.relations)
      throw new QueryError(`the query has over ${INCLUDE_MAX.relations} relations, counted on all levels`);
    const given = objectIn(json, place);
    const [kind, second] = KINDS.filter((each) => `$${each}` in given);
    if (kind === undefined || second !== undefined)
      throw new QueryError(
        `${place} needs exactly one of ${KINDS.map((each) => `$${each}`).join(', ')}, as in ${EXAMPLE}`,
      );
    const { [`$${kind}`]: collection, on, ...rest } = given;
    checkName(collection, 'a collection');
    if (!isPlain(on)) throw new QueryError(`${place} needs "on" with the joining fields, as in ${EXAMPLE}`);
    const { field, ...beside } = rest;
    if (kind in TOTALS && typeof field !== 'string')
      throw new QueryError(`${place} needs "field" with the name of a field for $${kind}`);
    const options = { ...(kind in TOTALS ? beside : rest) };
    if ('where' in options) options['where'] = operatorsIn(options['where'], this.hasOperands);
    if ('include' in options) options['include'] = this.include(options['include']);
    if ('sort' in options) options['sort'] = sortIn(options['sort']);
    const operands = kind in TOTALS ? [field, options] : [options];
    return new RelationCall(kind, new Layout(collection), this.targetOf(collection), on, ...operands);
  }
}

/** Converts a sort such as {"$relevance":{"title":3},"at":"desc","name":["asc",{"ignoreCase":true}]}. */
function sortIn(json: unknown): unknown {
  const sort = decodeSort(json);
  if (isPlain(sort) && isPlain(sort[RELEVANCE])) sort[RELEVANCE] = new Ordering('relevance', [sort[RELEVANCE]]);
  return sort;
}

function objectIn(json: unknown, place: string): Fields {
  if (isPlain(json)) return json;
  throw new QueryError(`${place} is ${describe(json)}: write a JSON object`);
}
