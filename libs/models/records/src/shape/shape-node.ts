import { Pattern } from './patterns';
import { type JsonSchema, listedIn } from './keywords';
import { type Alternative, childOf, declares, elementsOf, RecordShape, type ShapeType } from './record-shape';

/** One place in a shape, for a walk beside a value. Unlike a path of a query, it keeps an array apart from its elements. */
export class ShapeNode {
  /** Node that allows everything. */
  static readonly ANY = ShapeNode.of({});

  /** Allowed types; undefined if any is allowed. */
  readonly types: ReadonlySet<ShapeType> | undefined;
  private readonly alternatives: readonly Alternative[];
  private readonly objects: readonly JsonSchema[];
  private readonly declaredFields = new Map<string, ShapeNode>();
  private otherField: ShapeNode | undefined;
  private allowsEmpty: boolean | undefined;
  private element: ShapeNode | undefined;

  private constructor(
    private readonly shape: RecordShape,
    schemas: readonly unknown[],
  ) {
    this.alternatives = [...shape.alternativesOf(new Set(schemas))];
    const types = this.alternatives.map(({ type }) => type);
    this.types = types.every((type) => type !== undefined) ? new Set(types) : undefined;
    this.objects = this.schemasOf('object');
  }

  /** Returns the node of a whole record. */
  static of(schema: JsonSchema): ShapeNode {
    return new ShapeNode(new RecordShape(schema), [schema]);
  }

  /** Node of the elements, if the value is an array. */
  get elements(): ShapeNode {
    if (this.types === undefined) return this;
    this.element ??= new ShapeNode(this.shape, this.schemasOf('array').flatMap(elementsOf));
    return this.element;
  }

  /** Reports whether a text may fit. Any text is compared with a list of texts, and the empty one also with a least length and a pattern. */
  allowsText(text: string): boolean {
    if (this.types === undefined) return true;
    const texts = this.schemasOf('string').filter((schema) => listedIn(schema)?.includes(text) ?? true);
    if (text !== '') return texts.length > 0;
    this.allowsEmpty ??= texts.some(
      ({ minLength, pattern }) =>
        !minLength && (typeof pattern !== 'string' || (Pattern.of(pattern)?.test('') ?? true)),
    );
    return this.allowsEmpty;
  }

  requires(name: string): boolean {
    return this.objects.every(({ required }) => Array.isArray(required) && required.includes(name));
  }

  declares(name: string): boolean {
    return this.objects.some((object) => declares(object, name));
  }

  /** Returns the node of a field, if the value is an object. */
  field(name: string): ShapeNode {
    if (this.types === undefined) return this;
    const create = (): ShapeNode =>
      new ShapeNode(
        this.shape,
        this.objects.map((object) => childOf(object, name)),
      );
    // An object that serves as a map can have millions of names, which share one node.
    return this.declares(name) ? this.declaredFields.getOrInsertComputed(name, create) : (this.otherField ??= create());
  }

  private schemasOf(wanted: ShapeType): JsonSchema[] {
    return this.alternatives.filter(({ type }) => type === wanted).map(({ schema }) => schema);
  }
}
