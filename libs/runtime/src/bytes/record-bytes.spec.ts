import { ByteReader, ByteWriter } from './record-bytes';

const BLOB = Buffer.from('some bytes');

function write(): ByteWriter {
  return new ByteWriter().byte(7).uint16(0x0102).uint32(0xfffefdfc).int64(-5n).varint(300).blob(BLOB).raw(BLOB);
}

function read(record: Buffer): unknown[] {
  const fields = new ByteReader(record, 'test record');
  const values = [fields.byte(), fields.uint16(), fields.uint32(), fields.int64(), fields.varint(), fields.blob()];
  const all = [...values, fields.raw(BLOB.length)];
  fields.end();
  return all;
}

describe('a record', () => {
  it('is read as it was written', () => {
    expect(read(write().finish())).toEqual([7, 0x0102, 0xfffefdfc, -5n, 300, BLOB, BLOB]);
  });

  it('has these bytes', () => {
    const hex = write().finish().toString('hex');
    const blob = BLOB.toString('hex');
    expect(hex).toBe(`070102fffefdfcfffffffffffffffbac020a${blob}${blob}`);
  });

  it('may outgrow the buffer in which it is built', () => {
    const large = Buffer.alloc(3 << 20, 'x');
    expect(new ByteReader(new ByteWriter().byte(1).blob(large).finish(), 'test record').byte()).toBe(1);
    expect(read(write().finish())).toHaveLength(7);
  });

  it('is rejected if bytes are missing or left over', () => {
    const record = write().finish();
    for (let length = 0; length < record.length; length++) {
      expect(() => read(record.subarray(0, length))).toThrow('malformed test record: it is cut off at byte');
    }
    expect(() => read(Buffer.concat([record, Buffer.of(0)]))).toThrow('1 bytes follow its last field');
  });
});
