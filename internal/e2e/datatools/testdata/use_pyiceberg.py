from functools import cache

from pyiceberg.catalog.sql import SqlCatalog

from cases import ACCESS_KEY, REGION, SECRET_KEY, Case, columns, rows, table_digest


@cache
def catalog(endpoint: str) -> SqlCatalog:
    settings = {
        "uri": "sqlite:///catalog.db",
        "s3.endpoint": endpoint,
        "s3.region": REGION,
        "s3.access-key-id": ACCESS_KEY,
        "s3.secret-access-key": SECRET_KEY,
    }
    return SqlCatalog("test", **settings)


def name(case: Case) -> tuple[str, str]:
    return "db", case.path.rpartition("/")[2]


def write(case: Case, change: str) -> None:
    tables, data = catalog(case.writer), rows(change)
    tables.create_namespace_if_not_exists("db")
    if change == "recreate":
        tables.drop_table(name(case))
    if change in ("create", "recreate"):
        tables.create_table(name(case), data.schema, location=case.url)
    table = tables.load_table(name(case))
    if change == "overwrite":
        table.overwrite(data)
    else:
        table.append(data)


def read(case: Case, endpoint: str, partly: bool) -> str:
    table = catalog(endpoint).load_table(name(case))
    return table_digest(table.scan(selected_fields=tuple(columns(partly))).to_arrow())
