// The footer and the page headers are structs in Thrift's compact protocol. hyparquet allocates a list by its stated size, and steps back
// for a negative length, so one damaged byte can cost gigabytes. A walk without allocations therefore comes first.

/** Types of the compact protocol that Parquet uses. */
enum Type {
  stop = 0,
  true = 1,
  false = 2,
  byte = 3,
  i16 = 4,
  i32 = 5,
  i64 = 6,
  double = 7,
  binary = 8,
  list = 9,
  struct = 12,
}

/** Size in the header of a list which says that the real size follows. */
const LONG_LIST = 15;

/** @throws {Error} unless the bytes begin with a whole struct */
export function checkStruct(bytes: Uint8Array): void {
  new Walk(bytes).value(Type.struct);
}

class Walk {
  private offset = 0;

  constructor(private readonly bytes: Uint8Array) {}

  value(type: Type): void {
    switch (type) {
      case Type.true:
      case Type.false:
        return;
      case Type.byte:
        return this.skip(1);
      case Type.i16:
      case Type.i32:
      case Type.i64:
        this.varint();
        return;
      case Type.double:
        return this.skip(8);
      case Type.binary:
        return this.skip(this.varint());
      case Type.list:
        return this.list();
      case Type.struct:
        return this.struct();
      default:
        throw new Error(`the metadata have the unknown type ${type}`);
    }
  }

  private struct(): void {
    for (;;) {
      const header = this.byte();
      const type: Type = header & 0x0f;
      if (type === Type.stop) return;
      // Without a distance from the last field, the field's id follows.
      if (header >> 4 === 0) this.varint();
      this.value(type);
    }
  }

  private list(): void {
    const header = this.byte();
    const type: Type = header & 0x0f;
    const size = header >> 4 === LONG_LIST ? this.varint() : header >> 4;
    // In a list, a boolean takes a byte. So each element takes at least one, and the loop ends with the bytes.
    const stored = type === Type.true || type === Type.false ? Type.byte : type;
    for (let count = 0; count < size; count++) this.value(stored);
  }

  private varint(): number {
    let number = 0;
    for (let factor = 1; factor < 2 ** 70; factor *= 128) {
      const byte = this.byte();
      number += (byte & 0x7f) * factor;
      if (byte < 0x80) return number;
    }
    throw new Error('the metadata have a number of more than 64 bits');
  }

  private byte(): number {
    this.skip(1);
    return this.bytes[this.offset - 1] as number;
  }

  private skip(count: number): void {
    this.offset += count;
    if (this.offset > this.bytes.length) throw new Error('the metadata end before their content');
  }
}
