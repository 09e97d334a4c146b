// @ts-check
// Generates a TypeScript module for each entry of frequent-messages.mjs. A module exports:
//
//   Frequent   the type of the values that have the fast path
//   covers     reports whether a value has that type
//   write      encodes with a `WireWriter`
//   read       decodes with a `WireReader`; returns undefined for a rare or unknown field, and for fields out of order
//
// Nested messages are inlined, because a call costs more than most fields. Only the members of a oneof get functions of their own.
import { FREQUENT_MESSAGES } from './frequent-messages.mjs';

/**
 * @typedef {import('protobufjs').Type} Type
 * @typedef {import('protobufjs').Field} Field
 * @typedef {import('./shapes.mjs').Shape} Shape
 * @typedef {import('./shapes.mjs').Message} Message
 * @typedef {import('./shapes.mjs').FieldOptions} FieldOptions
 * @typedef {{ reader: string, fail: string }} Source name of a `WireReader`, and the statement that gives up
 * @typedef {{ code: string, value: string }} Decoded statements that read, and the expression for their result
 */

const [VARINT, DELIMITED] = [0, 2];
/** Highest field number whose tag has one byte. `WireReader` reads no others. */
const FIELD_MAX = 15;
const GIVE_UP = 'return undefined;';

/**
 * Returns the text of each module, by file name.
 * @param {import('protobufjs').Root} root schema of all packages
 * @returns {[name: string, text: string][]}
 */
export function fastCodecs(root) {
  return Object.entries(FREQUENT_MESSAGES).map(([name, entry]) => {
    const type = root.lookupType('batch' in entry ? entry.batch : entry.single);
    const module = new Module(typeOf(entry.shape, 'batch' in entry ? nestedType(itemsOf(type)) : type));
    const functions = 'batch' in entry ? module.ofBatch(entry.shape, type) : module.ofSingle(entry.shape, type);
    return [`fast/${name}.ts`, indented(module.text(functions))];
  });
}

class Module {
  /**
   * Declarations that the exported functions use.
   * @type {string[]}
   */
  helpers = [];
  nameCount = 0;

  /** @param {string} frequent type of the values */
  constructor(frequent) {
    this.frequent = frequent;
    // The caller supplies the type of a list, and the function that creates one.
    const hasList = /\bList\b/.test(frequent);
    this.generic = hasList ? '<List extends ByteList>' : '';
    this.listParameter = hasList ? ', listOf: (bytes: Buffer, bounds: number[]) => List' : '';
    this.listArgument = hasList ? ', listOf' : '';
  }

  /** @param {string[]} exported */
  text(exported) {
    return [
      '// Generated from protos/ by tools/contracts/fast-codecs.mjs.',
      `import type { ${this.generic && 'ByteList, '}WireReader } from '../../protobuf/wire-reader';`,
      "import type { WireWriter } from '../../protobuf/wire-writer';",
      `export type Frequent${this.generic} = ${this.frequent};`,
      ...this.helpers,
      ...exported.map((each) => `export ${each}`),
    ].join('\n');
  }

  /**
   * @param {Shape} shape
   * @param {Type} type
   */
  ofSingle(shape, type) {
    return [
      this.coversFunction('covers', shape, type),
      this.writeFunction('write', shape, type),
      this.readFunction('read', shape, type),
    ];
  }

  /**
   * @param {Shape} shape
   * @param {Type} batch
   */
  ofBatch(shape, batch) {
    const items = itemsOf(batch);
    const { code, value } = this.readField(items, { of: shape }, { reader: 'reader', fail: GIVE_UP });
    const hasEnvelope = shape.is === 'message' && Object.values(shape.properties).some(({ is }) => is === 'of-batch');
    const envelope = hasEnvelope ? envelopeOf(batch, value) : { write: '', read: '' };
    return [
      this.coversFunction('covers', shape, nestedType(items)),
      `function write(writer: WireWriter, batch: readonly Frequent[]): void {
        ${this.writeField(items, { of: shape }, 'batch')}
        ${envelope.write}
      }`,
      `function read(reader: WireReader): Frequent[] | undefined {
        ${code}
        ${envelope.read}
        return reader.isAtEnd ? ${value} : undefined;
      }`,
    ];
  }

  /** @param {string} stem */
  name(stem) {
    return `${stem}${++this.nameCount}`;
  }

  /**
   * Adds a declaration to the module, and returns its name.
   * @param {string} stem
   * @param {(name: string) => string} declare
   */
  helper(stem, declare) {
    const name = this.name(stem);
    this.helpers.push(declare(name));
    return name;
  }

  /** @type {(name: string, shape: Shape, type: Type) => string} */
  coversFunction(name, shape, type) {
    return testFunction(name, this.covers(shape, type, 'value'));
  }

  /**
   * Returns an expression that tells whether `value` has the shape.
   * @type {(shape: Shape, type: Type, value: string) => string}
   */
  covers(shape, type, value) {
    if (shape.is !== 'message')
      return `(${choicesOf(shape, type)
        .map((choice) => this.covers(choice.shape, choice.type, value))
        .join(' || ')})`;
    const nested = partsOf(shape, type).flatMap(({ name, field, options: { of, absent, flat } }) => {
      const own = flat ? value : `${value}.${name}`;
      if (of === undefined) return [];
      if (field === undefined) return this.covers(of, type, own);
      const test = this.covers(of, nestedType(field), field.repeated ? 'value' : own);
      if (test === 'true') return [];
      if (!field.repeated) return absent === undefined ? test : `(${own} === undefined || ${test})`;
      return `${own}.every(${this.helper('covers', (name) => testFunction(name, test))})`;
    });
    const tests = [...testsOf(shape, type, value), ...nested];
    return tests.length === 0 ? 'true' : tests.join(' && ');
  }

  /** @type {(name: string, shape: Shape, type: Type) => string} */
  writeFunction(name, shape, type) {
    return `function ${name}${this.genericFor(shape, type)}(writer: WireWriter, value: ${typeOf(shape, type)}): void {
      ${this.write(shape, type, 'value')}
    }`;
  }

  /** @type {(shape: Shape, type: Type) => string} */
  genericFor(shape, type) {
    return /\bList\b/.test(typeOf(shape, type)) ? this.generic : '';
  }

  /**
   * Returns the statements that write the fields of a message.
   * @type {(shape: Shape, type: Type, value: string) => string}
   */
  write(shape, type, value) {
    if (shape.is === 'message') {
      const markers = markersOf(shape, type).map(
        ({ field, number }) => `writer.uint32(${tagOf(field, VARINT)}).uint32(${number});`,
      );
      const parts = partsOf(shape, type).map(({ name, field, options }) =>
        field === undefined
          ? this.write(/** @type {Shape} */ (options.of), type, `${value}.${name}`)
          : this.writeField(field, options, options.flat ? value : `${value}.${name}`),
      );
      return [...markers, ...parts].join('\n');
    }
    const branches = choicesOf(shape, type).map(({ shape: own, type: ownType, field }) => {
      // `covers` has accepted the value, so the tests need only tell the choices apart.
      const test = testsOf(own, ownType, `(${value} as any)`).slice(0, field === undefined ? undefined : 1);
      const chosen = `${value} as ${typeOf(own, ownType)}`;
      if (field === undefined) {
        const name = this.name('variant');
        const code = this.write(own, ownType, name);
        return `if (${test.join(' && ')}) {\n${code.includes(name) ? `const ${name} = ${chosen};` : ''}\n${code}\n}`;
      }
      const call =
        partsOf(own, ownType).length === 0
          ? this.write(own, ownType, value)
          : `${this.helper('write', (name) => this.writeFunction(name, own, ownType))}(writer, ${chosen});`;
      return `if (${test.join(' && ')}) {\n${nestedWrite(field, call)}\n}`;
    });
    return branches.join(' else ');
  }

  /** @type {(field: Field, options: FieldOptions, value: string) => string} */
  writeField(field, options, value) {
    const { of, as, absent } = options;
    /** @type {(one: string) => string} */
    const writeOne = (one) =>
      of === undefined
        ? `writer${scalarOf(field, options).write(one)};`
        : nestedWrite(field, this.write(of, nestedType(field), one));
    if (isPacked(field)) return `writer.packed(${field.id}, ${value}${absent === undefined ? '' : ' ?? []'});`;
    if (!field.repeated) {
      if (absent === undefined) return writeOne(value);
      return `if (${value}${field.type === 'bool' ? '' : ' !== undefined'}) {\n${writeOne(value)}\n}`;
    }
    const item = this.name('item');
    const code = writeOne(item);
    if (as === 'list') return `${value}.forEach((${item}) => {\n${code}\n});`;
    return `for (const ${code.includes(item) ? item : '_'} of ${value}) {\n${code}\n}`;
  }

  /** @type {(name: string, shape: Shape, type: Type) => string} */
  readFunction(name, shape, type) {
    const { code, value } = this.read(shape, type, { reader: 'reader', fail: GIVE_UP });
    const generic = this.genericFor(shape, type);
    return `function ${name}${generic}(reader: WireReader${generic && this.listParameter}): ${typeOf(shape, type)} | undefined {
      ${code}
      return reader.isAtEnd ? ${value} : undefined;
    }`;
  }

  /**
   * Reads the fields of a message. The caller must check that none is left.
   * @type {(shape: Shape, type: Type, source: Source) => Decoded}
   */
  read(shape, type, source) {
    if (shape.is === 'message') return this.readMessage(shape, type, source);
    const { reader, fail } = source;
    const value = this.name('choice');
    const choices = choicesOf(shape, type).map(({ shape: own, type: ownType, field }, index) => {
      if (field !== undefined) {
        const read = this.helper('read', (name) => this.readFunction(name, own, ownType));
        const list = this.genericFor(own, ownType) && this.listArgument;
        return `case ${field.id}: {
          const member = ${reader}.delimited(${field.id});
          ${value} = member && ${read}(member${list});
          break;
        }`;
      }
      const label = this.name('variant');
      const variant = this.read(own, ownType, { reader, fail: `break ${label};` });
      return `${variant.code.includes(label) ? `${label}: ` : ''}if (${value} === undefined) {
        ${index === 0 ? '' : `${reader}.rewind();`}
        ${variant.code}
        if (${reader}.isAtEnd) ${value} = ${variant.value};
      }`;
    });
    const choose =
      shape.is === 'oneof' ? `switch (${reader}.nextField) {\n${choices.join('\n')}\n}` : choices.join('\n');
    const code = `let ${value}: ${typeOf(shape, type)} | undefined;\n${choose}\nif (${value} === undefined) ${fail}`;
    return { code, value };
  }

  /** @type {(shape: Message, type: Type, source: Source) => Decoded} */
  readMessage(shape, type, source) {
    const statements = markersOf(shape, type).map(
      ({ field, number }) => `if (${source.reader}.number(${field.id}) !== ${number}) ${source.fail}`,
    );
    /** @type {Map<string, string>} */
    const values = new Map();
    for (const { name, field, options } of partsOf(shape, type)) {
      const { code, value } =
        field === undefined
          ? this.read(/** @type {Shape} */ (options.of), type, source)
          : this.readField(field, options, source);
      statements.push(code);
      values.set(name, value);
    }
    const code = statements.join('\n');
    if (shape.literal !== undefined) return { code, value: JSON.stringify(shape.literal) };
    const properties = Object.entries(shape.properties);
    /** @type {(without?: string) => string} */
    const object = (without) => {
      const entries = properties.flatMap(([name, property]) => {
        if (property.is === 'rare' || name === without) return [];
        if (property.is === 'field' && property.flat) return membersOf(/** @type {string} */ (values.get(name)));
        return `${name}: ${property.is === 'constant' ? JSON.stringify(property.value) : values.get(name)}`;
      });
      return `{ ${entries.join(', ')} }`;
    };
    if (values.size === 0)
      return { code, value: this.helper('CONSTANT', (name) => `const ${name} = ${object()} as const;`) };
    const [omitted] = properties.find(([, property]) => property.is === 'field' && property.absent === 'omitted') ?? [];
    if (omitted === undefined) return { code, value: object() };
    return { code, value: `(${values.get(omitted)} === undefined ? ${object(omitted)} : ${object()})` };
  }

  /** @type {(field: Field, options: FieldOptions, source: Source) => Decoded} */
  readField(field, options, { reader, fail }) {
    const { of, as, absent } = options;
    const value = this.name(field.name);
    /** @type {(code: string) => Decoded} */
    const decoded = (code) => ({ code, value });
    if (as === 'list') {
      const code = `const ${value} = ${reader}.copyRepeated(${field.id});`;
      return { code, value: `listOf(${value}.bytes, ${value}.bounds)` };
    }
    if (isPacked(field)) {
      const code = `const ${value} = ${reader}.packed(${field.id});`;
      return { code, value: absent === undefined ? value : `${value}.length > 0 ? ${value} : undefined` };
    }
    const next = this.name('next');
    const take = of === undefined ? `${reader}${scalarOf(field, options).read}` : `${reader}.delimited(${field.id})`;
    const one = of === undefined ? { code: '', value: next } : this.read(of, nestedType(field), { reader: next, fail });
    const readOne = of === undefined ? '' : `${one.code}\nif (!${next}.isAtEnd) ${fail}`;
    if (field.repeated) {
      return decoded(`const ${value}: ${typeOfField(field, options)} = [];
        for (let ${next} = ${take}; ${next} !== undefined; ${next} = ${take}) {
          ${readOne}
          ${value}.push(${one.value});
        }`);
    }
    if (of === undefined) {
      if (!isDelimited(field))
        return decoded(`const ${value} = ${take}${absent === undefined ? '' : ' || undefined'};`);
      return decoded(`const ${value} = ${take};\n${absent === undefined ? `if (${value} === undefined) ${fail}` : ''}`);
    }
    if (absent === undefined)
      return { code: `const ${next} = ${take};\nif (${next} === undefined) ${fail}\n${readOne}`, value: one.value };
    return decoded(`let ${value}: ${typeOfField(field, options)} | undefined;
      const ${next} = ${take};
      if (${next} !== undefined) {
        ${readOne}
        ${value} = ${one.value};
      }`);
  }
}

/**
 * Returns the code for the fields that a batch carries for its requests: the id of their cluster, their time limits and their origins.
 * @param {Type} batch
 * @param {string} decoded name of the decoded requests
 */
function envelopeOf(batch, decoded) {
  const [clusterId, timeoutsMs] = [fieldOf(batch, 'clusterId').id, fieldOf(batch, 'timeoutsMs').id];
  const origins = fieldOf(batch, 'origins').id;
  return {
    write: `const clusterId = batch[batch.length - 1]?.clusterId;
      if (clusterId !== undefined) writer.delimited(${clusterId}).string(clusterId);
      const timeoutsMs: number[] = [];
      for (const { timeoutMs = 0 } of batch) timeoutsMs.push(timeoutMs);
      if (timeoutsMs.some(Boolean)) writer.packed(${timeoutsMs}, timeoutsMs);
      let count = batch.length;
      while (count > 0 && (batch[count - 1]?.origin ?? '') === (count > 1 ? (batch[count - 2]?.origin ?? '') : '')) count--;
      for (let at = 0; at < count; at++) writer.delimited(${origins}).string(batch[at]?.origin ?? '');`,
    read: `const clusterId = reader.name(${clusterId});
      const timeoutsMs = reader.packed(${timeoutsMs});
      let index = 0;
      let origin: string | undefined;
      let hasOrigins = true;
      for (const request of ${decoded}) {
        request.clusterId = clusterId;
        request.timeoutMs = timeoutsMs[index++] || undefined;
        if (hasOrigins) hasOrigins = !reader.isAtEnd;
        if (hasOrigins) origin = reader.name(${origins}) || undefined;
        request.origin = origin;
      }`,
  };
}

/**
 * Returns the TypeScript type of the values with a shape.
 * @type {(shape: Shape, type: Type) => string}
 */
function typeOf(shape, type) {
  if (shape.is !== 'message')
    return choicesOf(shape, type)
      .map((choice) => typeOf(choice.shape, choice.type))
      .join(' | ');
  if (shape.literal !== undefined) return JSON.stringify(shape.literal);
  const properties = Object.entries(shape.properties).map(([name, property]) => {
    if (property.is === 'constant') return `${name}: ${JSON.stringify(property.value)}`;
    if (property.is === 'rare') return `${name}?: never`;
    if (property.is === 'of-batch') return `${name}: ${name === 'timeoutMs' ? 'number' : 'string'} | undefined`;
    if (property.is !== 'field') return `${name}: ${typeOf(property.is === 'inline' ? property.of : property, type)}`;
    const own = typeOfField(fieldOf(type, property.from ?? name), property);
    if (property.flat) return membersOf(own);
    if (property.absent === 'omitted') return `${name}?: ${own}`;
    return `${name}: ${own}${property.absent === undefined ? '' : ' | undefined'}`;
  });
  return `{ ${properties.join('; ')} }`;
}

/** @type {(name: string, test: string) => string} */
function testFunction(name, test) {
  return `function ${name}(value: any): boolean {\nreturn ${test};\n}`;
}

/**
 * Returns the code of an object or of its type without the braces.
 * @param {string} object
 */
function membersOf(object) {
  return object.slice('{ '.length, -' }'.length);
}

/** @type {(field: Field, options: FieldOptions) => string} */
function typeOfField(field, options) {
  if (options.as === 'list') return 'List';
  const own = options.of === undefined ? scalarOf(field, options).type : typeOf(options.of, nestedType(field));
  return field.repeated ? `(${own})[]` : own;
}

/**
 * Returns the tests that a value must pass to be this message, apart from those of nested messages. Constants come first.
 * @type {(shape: Message, type: Type, value: string) => string[]}
 */
function testsOf(shape, type, value) {
  if (shape.literal !== undefined) return [`${value} === ${JSON.stringify(shape.literal)}`];
  const properties = Object.entries(shape.properties);
  const constants = properties.flatMap(([name, property]) => {
    if (property.is !== 'constant') return [];
    const own = `${value}.${name}`;
    return Array.isArray(property.value) ? `${own}.length === 0` : `${own} === ${JSON.stringify(property.value)}`;
  });
  const present = partsOf(shape, type)
    .filter(({ field, options }) => field?.partOf && options.absent === undefined && !options.flat)
    .map(({ name }) => `${value}.${name} !== undefined`);
  const absent = properties.filter(([, { is }]) => is === 'rare').map(([name]) => `${value}.${name} === undefined`);
  // A string lacks every rare property too.
  const isObject = constants.length + present.length === 0 && absent.length > 0 ? [`typeof ${value} === 'object'`] : [];
  return [...constants, ...isObject, ...present, ...absent];
}

/**
 * Returns the properties that are sent, in the order of their fields. A oneof and an inlined shape have no single field, and come last.
 * @type {(shape: Message, type: Type) => { name: string, field?: Field, options: FieldOptions }[]}
 */
function partsOf(shape, type) {
  const parts = Object.entries(shape.properties).flatMap(
    /** @returns {{ name: string, field?: Field, options: FieldOptions }[]} */
    ([name, property]) => {
      if (property.is === 'field') return [{ name, field: fieldOf(type, property.from ?? name), options: property }];
      if (property.is === 'inline') return [{ name, options: { of: property.of } }];
      return property.is === 'oneof' ? [{ name, options: { of: property } }] : [];
    },
  );
  return parts.sort((a, b) => (a.field?.id ?? FIELD_MAX + 1) - (b.field?.id ?? FIELD_MAX + 1));
}

/** @type {(shape: Exclude<Shape, Message>, type: Type) => { shape: Message, type: Type, field?: Field }[]} */
function choicesOf(shape, type) {
  if (shape.is === 'variants') return shape.variants.map((variant) => ({ shape: variant, type }));
  return Object.entries(shape.members).map(([name, member]) => {
    const field = fieldOf(type, name);
    return { shape: member, type: nestedType(field), field };
  });
}

/** @type {(shape: Message, type: Type) => { field: Field, number: number }[]} */
function markersOf({ markers }, type) {
  return Object.entries(markers).map(([name, value]) => {
    const field = fieldOf(type, name);
    const number = value === true ? 1 : /** @type {import('protobufjs').Enum} */ (field.resolvedType).values[value];
    if (number === undefined) throw new Error(`${field.fullName} has no value ${value}`);
    return { field, number };
  });
}

/** @type {(field: Field, options: FieldOptions) => { type: string, read: string, write: (value: string) => string }} */
function scalarOf(field, { as, absent }) {
  const { id } = field;
  const tag = `.uint32(${tagOf(field, isDelimited(field) ? DELIMITED : VARINT)})`;
  switch (field.type) {
    case 'uint32':
      return { type: 'number', read: `.number(${id}) >>> 0`, write: (value) => `${tag}.uint32(${value})` };
    case 'uint64':
      return as === 'number'
        ? { type: 'number', read: `.number(${id})`, write: (value) => `.number(${id}, ${value})` }
        : { type: 'bigint', read: `.bigint(${id})`, write: (value) => `.bigint(${id}, ${value})` };
    case 'bool': {
      const type = absent === undefined ? 'boolean' : 'true';
      return { type, read: `.number(${id}) !== 0`, write: (value) => `${tag}.uint32(${value} ? 1 : 0)` };
    }
    case 'bytes':
      return { type: 'Buffer', read: `.view(${id})`, write: (value) => `${tag}.bytes(${value})` };
    case 'string':
      return { type: 'string', read: `.${as ?? 'text'}(${id})`, write: (value) => `${tag}.string(${value})` };
    default:
      throw new Error(`${field.fullName}: add the type ${field.type} to scalarOf`);
  }
}

/** @type {(field: Field, fields: string) => string} */
function nestedWrite(field, fields) {
  const tag = `writer.uint32(${tagOf(field, DELIMITED)})`;
  return fields === '' ? `${tag}.uint32(0);` : `${tag}.fork();\n${fields}\nwriter.ldelim();`;
}

/** @type {(type: Type, name: string) => Field} */
function fieldOf(type, name) {
  const field = type.fields[name];
  if (field === undefined) throw new Error(`${type.fullName} has no field ${name}; correct frequent-messages.mjs`);
  if (field.id > FIELD_MAX) throw new Error(`${field.fullName} needs a number up to ${FIELD_MAX} for the fast path`);
  return field;
}

/** @param {Type} batch */
function itemsOf(batch) {
  return /** @type {Field} */ (batch.fieldsArray[0]);
}

/** @param {Field} field */
function nestedType(field) {
  return /** @type {Type} */ (field.resolvedType);
}

/** @type {(field: Field, wireType: number) => number} */
function tagOf(field, wireType) {
  return field.id * 8 + wireType;
}

/** @param {Field} field */
function isDelimited(field) {
  return field.type === 'bytes' || field.type === 'string';
}

/** @param {Field} field */
function isPacked(field) {
  return field.repeated && field.type === 'uint32';
}

/**
 * Indents code by its braces, and drops empty lines.
 * @param {string} code
 */
function indented(code) {
  let depth = 0;
  let text = '';
  for (const line of code.split('\n').map((each) => each.trim())) {
    if (line.startsWith('}')) depth--;
    if (line !== '') text += `${'  '.repeat(depth)}${line}\n`;
    if (line.endsWith('{')) depth++;
  }
  return text;
}
