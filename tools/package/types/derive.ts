// Declarations with `derive` that the compiler must accept or refuse. The file never runs: it is checked against the sources, and against the package.
import { type Collection, type RecordSchema, recordType, type Synod, type Transaction } from 'synod';

interface Cart {
  id: number;
  total: number;
  currency: string;
  postage: number;
  size: 'small' | 'large';
  code: string;
  paidAt?: Date;
}
/** Input of a schema that has a default for `currency`. */
type CartInput = Omit<Cart, 'currency'> & { currency?: string | undefined };
type Payment = { id: number; at: Date } & ({ kind: 'card'; digits: string } | { kind: 'cash' });

declare const synod: Synod;
declare const schema: RecordSchema<CartInput, Cart>;
/** Returns true for two types that are assignable to each other, unless the first is `any`. */
declare function typeOf<A>(value: A): { is<B>(): 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false };

export async function withSchema(tx: Transaction): Promise<void> {
  const carts = await synod.collection('carts', {
    schema,
    key: ['id'],
    indexes: {
      byCode: { fields: ['code'], unique: true },
      byPostage: { fields: ['postage'], where: { size: 'small' } },
    },
    derive(cart, before) {
      typeOf(cart.currency).is<string | undefined>() satisfies true;
      typeOf(before).is<Cart | undefined>() satisfies true;
      return {
        postage: cart.total >= 50 ? 0 : 5,
        size: cart.total >= 50 ? 'large' : 'small',
        code: before?.code ?? 'new',
        paidAt: undefined,
      };
    },
  });
  typeOf(await carts.insert({ id: 1, total: 20 })).is<Cart>() satisfies true;
  await carts.insertMany([{ id: 2, total: 20, postage: 3 }]);
  await carts.in(tx).put({ id: 1, total: 20 });
  await carts.update({ id: 1 }, (cart) => ({ ...cart, total: 60 }));
  await carts.upsert({ id: 1 }, (cart) => ({ total: (cart?.total ?? 0) + 1 }));
  await carts.migrate((cart) => cart);
  await carts.find({ postage: 0 }, { index: 'byPostage' }).updateMany({ total: 70 });
  await carts.findOne({ code: 'new' });
  // @ts-expect-error a field that is not derived is still needed
  await carts.insert({ id: 1 });
  // @ts-expect-error a derived field keeps its type
  await carts.insert({ id: 1, total: 20, postage: 'free' });
  // @ts-expect-error the key keeps its fields
  await carts.get({ total: 1 });
  // @ts-expect-error the indexes keep their names
  carts.find({}, { index: 'byTotal' });
}

export async function withRecordType(): Promise<void> {
  const payments = await synod.collection('payments', {
    schema: recordType<Payment>(),
    key: ['id'],
    indexes: { byTime: ['at'] },
    derive: () => ({ at: new Date() }),
  });
  typeOf(await payments.insert({ id: 1, kind: 'card', digits: '42' })).is<Payment>() satisfies true;
  // @ts-expect-error each member of a union keeps its fields
  await payments.insert({ id: 1, kind: 'card' });
}

export async function withoutSchema(): Promise<void> {
  const notes = await synod.collection('notes', {
    key: ['id'],
    indexes: { byLength: ['length'] },
    derive: (note, before) => ({ length: String(note['text']).length, isNew: before === undefined }),
  });
  const note = await notes.insert({ id: 1, text: 'tea' });
  typeOf(note.length).is<number>() satisfies true;
  typeOf(note.isNew).is<boolean>() satisfies true;
  typeOf(note['text']).is<unknown>() satisfies true;
  await notes.find({ length: 3, text: 'tea' }).updateMany({ text: 'milk' });
  await notes.increment({ id: 1 }, { views: 1 });
}

export async function withTypeArgument(): Promise<void> {
  const carts = await synod.collection<Cart>('carts', { key: ['id'], derive: () => ({ size: 'small' }) });
  carts satisfies Collection<Cart, readonly (keyof Cart)[]>;
  // @ts-expect-error the compiler does not know which fields are derived
  await carts.insert({ id: 1 });
}

export async function withUntypedDeclaration(text: string): Promise<Collection> {
  // oxlint-disable-next-line typescript/no-unsafe-argument -- programs pass such declarations
  const things = await synod.collection('things', JSON.parse(text));
  await things.insert({ id: 1, text });
  await things.find({ text }, { index: 'byText' }).count();
  return things;
}

export async function mistakes(): Promise<void> {
  await synod.collection('carts', { schema, key: ['id'], derive: () => ({ size: 'small' }) });
  // @ts-expect-error the schema has no such size
  await synod.collection('carts', { schema, key: ['id'], derive: () => ({ size: 'huge' }) });
  // @ts-expect-error a derived field has the type that the schema gives it
  await synod.collection('carts', { schema, key: ['id'], derive: () => ({ postage: 'free' }) });
  // @ts-expect-error derive is synchronous
  await synod.collection('carts', { schema, key: ['id'], derive: () => Promise.resolve({ postage: 5 }) });
  // @ts-expect-error derive is synchronous without a schema too
  await synod.collection('carts', { key: ['id'], derive: () => Promise.resolve({ postage: 5 }) });
  // @ts-expect-error derive returns an object
  await synod.collection('carts', { schema, key: ['id'], derive: () => undefined });
}
