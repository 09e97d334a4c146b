# Wrote the files arrow-*.parquet of this folder, with pyarrow.
import base64
import pyarrow as pa
import pyarrow.parquet as pq
import pyarrow.parquet.encryption as pe

rows = pa.table({'id': [1, 2], 'city': ['Oslo', 'Rome'], 'note': pa.array([None, None], pa.string())})
small = {'store_schema': False, 'write_statistics': False}
pq.write_table(rows, 'arrow-lz4.parquet', compression='lz4', **small)
pq.write_table(rows, 'arrow-checksums.parquet', compression='none', write_page_checksum=True, **small)


class OpenKeys(pe.KmsClient):
    def wrap_key(self, key, name):
        return base64.b64encode(key)


for name, plain in [('footer', False), ('column', True)]:
    choice = pe.EncryptionConfiguration(footer_key='f', column_keys={'c': ['id']}, plaintext_footer=plain)
    keys = pe.CryptoFactory(lambda _: OpenKeys()).file_encryption_properties(pe.KmsConnectionConfig(), choice)
    pq.write_table(rows, f'arrow-encrypted-{name}.parquet', encryption_properties=keys, **small)
