import { serviceDefinition } from '@synod/messages';
import { ACCESS_RULES, type ServedService } from './access-rules';

it('every call of every service has an access rule', () => {
  for (const [service, rules] of Object.entries(ACCESS_RULES)) {
    expect(Object.keys(rules).sort()).toEqual(Object.keys(serviceDefinition(service as ServedService)).sort());
  }
});

it('only calls that reveal no data are open to everyone', () => {
  const open = Object.values(ACCESS_RULES)
    .flatMap((rules) => Object.entries(rules))
    .flatMap(([method, rule]) => (rule === 'open' ? [method] : []));
  expect(open).toEqual(['AuthStatus', 'Authenticate', 'Exchange', 'GetTimestamp']);
});
