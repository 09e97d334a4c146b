import path from 'node:path';
import ts from 'typescript';

/** Public modules. A list limits the names that the snapshot takes from a module. */
const MODULES: Readonly<Record<string, readonly string[] | undefined>> = {
  synod: undefined,
  'synod/jobs': undefined,
  'synod/testing': undefined,
  'synod/better-auth': undefined,
  'synod/express-rate-limit': undefined,
  'synod/express-session': undefined,
  'synod/keyv': undefined,
  '@synod/engine': ['compare', 'Decimal', 'defineJob', 'definePipeline', 'runLocal'],
};

/** Files whose names `synod/jobs` has in the package. In a clone, the module also passes on the internal types of the engine. */
const JOBS_FILE =
  /\/api\/[^/]+$|\/(run-local|run-pipeline|local-records|operators|column-types|compare|decimal|times)\.ts$/;

/** Functions of those files that the engine exports for the command line, and the package does not. */
const ENGINE_ONLY = ['decimalOf', 'isDecimal'];

const PRIMITIVES = {
  string: ts.TypeFlags.String,
  number: ts.TypeFlags.NumberLike,
  bigint: ts.TypeFlags.BigIntLike,
  boolean: ts.TypeFlags.BooleanLike,
};

/** Path from an export to a type. */
interface Path {
  readonly fact: string;
  readonly type: ts.Type;
  /** Declarations of the types on the way. A list, or a type without a declaration, stands for itself. */
  readonly passed: readonly (ts.Symbol | ts.Type)[];
}

/**
 * Exports of the public modules, as the compiler sees them. A fact is a path from an export, such as
 * `synod type:KeyValues .put (2) .ttlMs is:number`. A path follows the structure, so that a moved type keeps its facts.
 *
 * | step | leads to |
 * | --- | --- |
 * | `.name` | a public member |
 * | `(0)`, `new(0)` | a parameter of any overload |
 * | `()` | the awaited result |
 * | `[]` | an element of an array or iterable |
 * | `is:KIND` | the alternative of a union that is this primitive, literal or built-in class |
 */
export class TypeSurface {
  private readonly checker: ts.TypeChecker;
  private readonly program: ts.Program;
  private readonly modules = new Map<string, ts.SourceFile>();

  /** @param edit changes the text of a source file, to plant a break */
  constructor(checkout: string, edit: (text: string, file: string) => string = (text) => text) {
    const { config } = ts.readConfigFile(path.join(checkout, 'tsconfig.base.json'), (file) =>
      ts.sys.readFile(file),
    ) as {
      config: { compilerOptions: unknown };
    };
    const parsed = ts.parseJsonConfigFileContent({ ...config, files: [] }, ts.sys, checkout).options;
    const options = { ...parsed, types: ['node'], typeRoots: [path.join(checkout, 'node_modules/@types')] };
    const host = ts.createCompilerHost(options);
    host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
    host.readFile = (file) => {
      const text = ts.sys.readFile(file);
      return text && edit(text, file);
    };
    const files = Object.keys(MODULES).map((name) => {
      const { resolvedModule } = ts.resolveModuleName(name, path.join(checkout, 'any.ts'), options, host);
      if (resolvedModule === undefined) throw new Error(`tsconfig.base.json has no path for ${name}`);
      return { name, file: resolvedModule.resolvedFileName };
    });
    this.program = ts.createProgram(
      files.map(({ file }) => file),
      options,
      host,
    );
    this.checker = this.program.getTypeChecker();
    for (const { name, file } of files) {
      const source = this.program.getSourceFile(file);
      if (source !== undefined) this.modules.set(name, source);
    }
  }

  /**
   * Returns the facts. Describes each type once, on a shortest path. A path ends where it meets a declaration again, because a list
   * may contain itself, and a method such as `Rows<T>.map<U>` leads to ever new instances of its own interface.
   */
  facts(): string[] {
    const queue: Path[] = [...this.modules.keys()].flatMap((module) => {
      const isPublic = (name: string): boolean => MODULES[module]?.includes(name) ?? true;
      return [...this.exportsOf(module)]
        .filter(([step]) => isPublic(step.replace('type:', '')))
        .map(([step, type]) => ({ fact: `${module} ${step}`, type, passed: [] }));
    });
    const described = new Set<ts.Type>();
    for (const { fact, type, passed } of queue) {
      for (const each of this.alternativesOf(type)) {
        const kind = this.kindOf(each);
        if (kind !== undefined) queue.push({ fact: `${fact} is:${kind}`, type: this.checker.getNeverType(), passed });
        else if (!described.has(each)) {
          const declaration = (this.elementOf(each) === undefined ? each.getSymbol() : undefined) ?? each;
          if (passed.includes(declaration)) continue;
          // Types with the same elements share one instance, such as the array in every `string[]`.
          if (this.elementOf(each) === undefined) described.add(each);
          for (const [step, next] of this.stepsFrom(each))
            queue.push({ fact: `${fact} ${step}`, type: next, passed: [...passed, declaration] });
        }
      }
    }
    const all = [...new Set(queue.map(({ fact }) => fact))].sort();
    // A longer path implies the paths that it continues.
    return all.filter((fact, index) => all[index + 1]?.startsWith(`${fact} `) !== true);
  }

  /** Returns the type of each exported value, and each exported type as `type:NAME`. A class is both. */
  private exportsOf(module: string): Map<string, ts.Type> {
    const { checker } = this;
    const source = this.modules.get(module);
    const symbol = source && checker.getSymbolAtLocation(source);
    const found = new Map<string, ts.Type>();
    for (const exported of symbol === undefined ? [] : checker.getExportsOfModule(symbol)) {
      const target = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (module === 'synod/jobs' && !JOBS_FILE.test(target.declarations?.[0]?.getSourceFile().fileName ?? ''))
        continue;
      const isTypeOnly =
        exported.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) === true ||
        (module === 'synod/jobs' && ENGINE_ONLY.includes(exported.name));
      if (target.flags & ts.SymbolFlags.Value && !isTypeOnly) found.set(exported.name, checker.getTypeOfSymbol(target));
      if (target.flags & ts.SymbolFlags.Type)
        found.set(`type:${exported.name}`, checker.getDeclaredTypeOfSymbol(target));
    }
    return found;
  }

  private alternativesOf(type: ts.Type): readonly ts.Type[] {
    const bound = type.flags & ts.TypeFlags.Instantiable ? this.checker.getBaseConstraintOfType(type) : type;
    if (bound === undefined) return [];
    if (bound.isUnion()) return bound.types.flatMap((each) => this.alternativesOf(each));
    // A primitive with further members, such as `string & { id: string }`, can stand for both.
    const primitives = bound.isIntersection() ? bound.types.filter((each) => !(each.flags & ts.TypeFlags.Object)) : [];
    return [bound, ...primitives];
  }

  /** Returns the name of a type at which a path ends: a primitive, a literal, or a class of the language or of Node. */
  private kindOf(type: ts.Type): string | undefined {
    if (type.isStringLiteral()) return JSON.stringify(type.value).replaceAll(' ', '_');
    const primitive = Object.entries(PRIMITIVES).find(([, flags]) => type.flags & flags);
    if (primitive !== undefined) return primitive[0];
    const symbol = type.getSymbol();
    if (symbol === undefined || symbol.name.startsWith('__') || this.elementOf(type) !== undefined) return undefined;
    return this.isOwn(symbol) ? undefined : symbol.name;
  }

  /** Returns the element type of an interface that extends a list, such as `Entries<T>`. */
  private inheritedElementsOf(type: ts.Type): ts.Type[] {
    const declared = (type as Partial<ts.TypeReference>).target ?? type;
    if (!declared.isClassOrInterface()) return [];
    return this.checker.getBaseTypes(declared).flatMap((base) => {
      const element = this.elementOf(base);
      const index = declared.typeParameters?.indexOf(element as ts.TypeParameter) ?? -1;
      return (index < 0 ? element : this.checker.getTypeArguments(type as ts.TypeReference)[index]) ?? [];
    });
  }

  private elementOf(type: ts.Type): ts.Type | undefined {
    const isList = /^(Readonly)?Array$|^(Async)?(Iterable(Iterator)?|Generator)$/.test(type.getSymbol()?.name ?? '');
    return isList ? this.checker.getTypeArguments(type as ts.TypeReference)[0] : undefined;
  }

  private stepsFrom(type: ts.Type): [step: string, next: ts.Type][] {
    const { checker } = this;
    const element = this.elementOf(type);
    if (element !== undefined) return [['[]', element]];
    const parameters = (signature: ts.Signature, prefix: string): [string, ts.Type][] =>
      signature.parameters.map((each, index) => [`${prefix}(${index})`, checker.getTypeOfSymbol(each)]);
    return [
      ...this.inheritedElementsOf(type).map((each): [string, ts.Type] => ['[]', each]),
      ...type
        .getProperties()
        .filter((member) => this.isOwn(member) && isVisible(member))
        .map((member): [string, ts.Type] => [`.${nameOf(member)}`, checker.getTypeOfSymbol(member)]),
      ...type.getConstructSignatures().flatMap((signature) => parameters(signature, 'new')),
      ...type.getCallSignatures().flatMap((signature): [string, ts.Type][] => {
        const result = signature.getReturnType();
        return [...parameters(signature, ''), ['()', checker.getAwaitedType(result) ?? result]];
      }),
    ];
  }

  private isOwn({ declarations = [] }: ts.Symbol): boolean {
    return declarations.some((each) => !each.getSourceFile().fileName.includes('/node_modules/'));
  }
}

function isVisible({ valueDeclaration }: ts.Symbol): boolean {
  const flags = valueDeclaration === undefined ? 0 : ts.getCombinedModifierFlags(valueDeclaration);
  return (flags & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0;
}

/** Returns a member's name. The compiler's name for a symbol, such as `__@asyncDispose@12`, ends with a number that varies. */
function nameOf({ name }: ts.Symbol): string {
  return name.replace(/^__(@\w+)@\d+$/, '$1');
}
