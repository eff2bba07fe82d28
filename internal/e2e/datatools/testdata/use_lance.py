import lance

from cases import Case, columns, rows, storage_options, table_digest


def write(case: Case, change: str) -> None:
    mode = "create" if change == "recreate" else change
    lance.write_dataset(rows(change), case.url, mode=mode, storage_options=storage_options(case.writer))


def read(case: Case, endpoint: str, partly: bool) -> str:
    dataset = lance.dataset(case.url, storage_options=storage_options(endpoint))
    return table_digest(dataset.to_table(columns=columns(partly)))
