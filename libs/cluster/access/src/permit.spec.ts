import { Permit } from './permit';
import { tenant } from './testing';

const write = (key: string) => (permit: Permit) => permit.checkKey('write', Buffer.from(key));
const scan = (start: string, end: string) => (permit: Permit) => permit.checkScan(Buffer.from(start), Buffer.from(end));

it.each([
  ['write the key "bob/\\u001b"', '--write PREFIX', write('bob/\u001b')],
  ['read the prefix "bob/"', '--read PREFIX', scan('bob/', 'bob0')],
  ['read the prefix ""', '--read PREFIX', scan('', '')],
  ['read the whole range from "bob/1"', '--read PREFIX', scan('bob/1', '')],
  ['write the queue "bob/mail"', '--queue NAME', write('synod/queues/bob%2Fmail/due/1')],
  ['read the queue "bob"', '--queue NAME', scan('synod/queues/bob/', 'synod/queues/bob0')],
  ['read the prefix "synod/queues/"', '--read PREFIX', scan('synod/queues/', 'synod/queues0')],
  ['write the key "synod/queues/bob"', '--write PREFIX', write('synod/queues/bob')],
  ['write the collection "bob"', '--collection NAME', write('\0synod/c/bob/1')],
  ['read the collection "bob"', '--read-collection NAME', scan('\0synod/c/bob/', '\0synod/c/bob0')],
  ['write the key "bob" in the namespace a', '--namespace NAME --write PREFIX', write('\0synod/n/a/bob')],
])('a refusal tells the caller "may not %s" and %s, and the log no name', (action, flags, request) => {
  const logged: string[] = [];
  const permit = new Permit(tenant('ada'), ({ message }) => logged.push(message));
  expect(() => request(permit)).toThrow(
    `user ada may not ${action}; an administrator can grant the right with \`synod role grant ROLE ${flags}\``,
  );
  expect(logged).toEqual([expect.not.stringMatching(/bob|synod\//)]);
});
