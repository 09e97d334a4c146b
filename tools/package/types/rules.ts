// Checks and references that the compiler must accept or refuse. The file never runs: it is checked against the sources, and against the package.
import { anyOf, type Collection, type CollectionDeclaration, gte, not, recordType, ref, type Synod } from 'synod';

interface Order {
  tenant: string;
  id: number;
  customerId: number | null;
  parentId?: number;
  cents: number;
  lines: { quantity: number }[];
}

declare const synod: Synod;
declare const customers: Collection<{ tenant: string; id: number }, ['tenant', 'id']>;
const schema = recordType<Order>();
const key = ['tenant', 'id'] as const;

export async function accepted(): Promise<number | undefined> {
  const orders = await synod.collection('orders', {
    schema,
    key,
    version: 2,
    checks: {
      notNegative: { cents: gte(0), 'lines.quantity': gte(1) },
      owned: anyOf({ cents: 0 }, { customerId: not(null) }),
      described: '{"cents":{"$lt":100}}',
    },
    references: {
      customer: ref(customers, { tenant: 'tenant', id: 'customerId' }, { onDelete: 'setNull', clear: ['customerId'] }),
      parent: ref('orders', { tenant: 'tenant', id: 'parentId' }),
    },
  });
  await synod.collection('loose', {
    key: ['id'],
    checks: { any: { n: gte(0) } },
    references: { any: ref('a', { id: 'b' }) },
  });
  await synod.collection('orders', { schema, key, derive: () => ({ cents: 0 }), checks: { low: { cents: gte(0) } } });
  return (await orders.get({ tenant: 'a', id: 1 }))?.cents;
}

export async function declared(declaration: CollectionDeclaration): Promise<void> {
  await synod.collection('any', declaration);
}

export async function refused(): Promise<void> {
  // @ts-expect-error the record has no such field
  await synod.collection('orders', { schema, key, checks: { typo: { cent: gte(0) } } });
  // @ts-expect-error the field is a number
  await synod.collection('orders', { schema, key, checks: { text: { cents: gte('0') } } });
  await synod.collection('orders', {
    schema,
    key,
    // @ts-expect-error the child has no such field
    references: { typo: ref(customers, { tenant: 'tenant', id: 'custId' }) },
  });
  // @ts-expect-error the parent has no such field
  ref(customers, { tenant: 'tenant', number: 'customerId' });
  // @ts-expect-error the reference has no such field
  ref(customers, { tenant: 'tenant', id: 'customerId' }, { onDelete: 'setNull', clear: ['cents'] });
}
