import { decodeCommand, encodeCommand } from '../commands';
import { Dispute, Subjects } from './dispute';
import { decodeEvidence, encodeEvidence, type Evidence } from './evidence';

// The bytes are frozen: folders of store version 4 contain them.
const DISPUTE = Buffer.from('0102026b61012a027331010000000161', 'hex');
const EVIDENCE = Buffer.from('010302010000000176020273310102733400000102733201', 'hex');
const OVERWRITE = Buffer.from('1e02010f010000000176011000', 'hex');

it('a dispute keeps its format', () => {
  const dispute = new Dispute(0, new Subjects(['ka', '*']), { nodeId: 's1', key: Buffer.from('a') });
  expect(dispute.encode()).toEqual(DISPUTE);
  expect(Dispute.decode(0, DISPUTE)).toEqual(dispute);
});

it('evidence keeps its format', () => {
  const evidence: Evidence = {
    row: Buffer.of(1),
    voterCount: 3,
    variants: [
      {
        value: Buffer.from('v'),
        holders: [
          { nodeId: 's1', witness: true },
          { nodeId: 's4', witness: false },
        ],
      },
      { value: undefined, holders: [{ nodeId: 's2', witness: true }] },
    ],
  };
  expect(encodeEvidence(evidence)).toEqual(EVIDENCE);
  expect(decodeEvidence(evidence.row, EVIDENCE)).toEqual(evidence);
});

it('the command overwrite keeps its format', () => {
  const command = {
    kind: 'overwrite',
    rows: [
      { key: Buffer.of(15), value: Buffer.from('v') },
      { key: Buffer.of(16), value: undefined },
    ],
  } as const;
  expect(encodeCommand(command)).toEqual(OVERWRITE);
  expect(decodeCommand(OVERWRITE)).toEqual(command);
});

it('a dispute in a later format is rejected', () => {
  expect(() => Dispute.decode(0, Buffer.of(2, 0))).toThrow('later release');
});
