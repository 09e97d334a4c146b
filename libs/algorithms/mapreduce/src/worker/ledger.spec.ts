import { WorkerLedger } from './ledger';

// Invariant `workers-obey-the-newest-master`.
it('a worker rejects a master with a lower epoch, but lets the newest master reconnect', () => {
  const ledger = new WorkerLedger<string, never>();
  ledger.welcome('newest', 2);
  expect(ledger.welcome('deposed', 1)).toBeUndefined();
  expect(ledger.session).toBe('newest');
  expect(ledger.welcome('reconnected', 2)).toBeDefined();
  expect(ledger.session).toBe('reconnected');
});
