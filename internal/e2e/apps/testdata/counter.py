"""Keeps a counter in a Delta table: counter.py URI ENDPOINT COMMAND

"create" makes the table, "read" prints the counter, and "add N" updates it until N updates have succeeded. Like an
application, it runs an update again if deltalake reports a failure. It prints each failure on a line.
"""

import sys

import pyarrow as pa
from deltalake import DeltaTable, QueryBuilder, write_deltalake
from deltalake.exceptions import DeltaError

MAX_FAILURES = 20

uri, endpoint, command, *arguments = sys.argv[1:]
options = {"aws_endpoint": endpoint, "aws_region": "us-east-1", "allow_http": "true"}


def create():
    write_deltalake(uri, pa.table({"n": [0]}), storage_options=options)


def add(count):
    succeeded = failed = 0
    while succeeded < int(count):
        try:
            DeltaTable(uri, storage_options=options).update({"n": "n + 1"})
            succeeded += 1
        except (DeltaError, OSError) as error:
            failed += 1
            if failed > MAX_FAILURES:
                raise
            print(repr(error))


def read():
    """Read with deltalake's own engine. After to_pyarrow_table, PyArrow's threads can abort Python's exit."""
    query = QueryBuilder().register("counter", DeltaTable(uri, storage_options=options))
    print(*query.execute("SELECT n FROM counter").read_all()["n"].to_pylist())


globals()[command](*arguments)
