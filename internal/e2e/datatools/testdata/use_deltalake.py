from deltalake import DeltaTable, write_deltalake

from cases import Case, columns, rows, storage_options, table_digest


def write(case: Case, change: str) -> None:
    """Write two commits with a checkpoint between them, so that the table has a _last_checkpoint."""
    options, table = storage_options(case.writer), rows(change)
    mode = "overwrite" if change == "overwrite" else "append"
    write_deltalake(case.url, table[100:], mode=mode, storage_options=options)
    DeltaTable(case.url, storage_options=options).create_checkpoint()
    write_deltalake(case.url, table[:100], mode="append", storage_options=options)


def read(case: Case, endpoint: str, partly: bool) -> str:
    table = DeltaTable(case.url, storage_options=storage_options(endpoint))
    return table_digest(table.to_pyarrow_table(columns=columns(partly)))
