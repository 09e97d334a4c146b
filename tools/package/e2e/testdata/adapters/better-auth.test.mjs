// All suites of @better-auth/test-utils for an adapter, under vitest.
import * as suites from '@better-auth/test-utils/adapter';
import { connect } from 'synod';
import { synodAdapter } from 'synod/better-auth';

const synod = await connect();
const prefix = 'suite.';
let adapter = synodAdapter(synod, { prefix });

const { execute } = await suites.testAdapter({
  adapter: () => adapter,
  // As for SQL, a migration of the suite begins with an empty database.
  async runMigrations() {
    const stored = (await synod.collections()).filter(({ name }) => name.startsWith(prefix));
    for (const { name, references = [] } of stored)
      for (const reference of references) await (await synod.collection(name)).dropReference(reference.name);
    await Promise.all(stored.map(async ({ name }) => (await synod.collection(name)).drop()));
    adapter = synodAdapter(synod, { prefix });
  },
  tests: Object.entries(suites).flatMap(([name, suite]) => (/(?<!^create)TestSuite$/.test(name) ? [suite()] : [])),
  onFinish: () => synod.close(),
});
execute();
