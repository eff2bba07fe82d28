import zarr
from zarr.storage import FsspecStore

from cases import ROWS, Case, digest, rows
from use_s3fs import connect

CHUNK_ROWS = ROWS // 4


def store(case: Case, endpoint: str) -> FsspecStore:
    return FsspecStore(connect(endpoint, asynchronous=True), path=case.path)


def write(case: Case, change: str) -> None:
    values, target = rows(change)["a"].to_numpy(), store(case, case.writer)
    if change == "append":
        zarr.open_array(target).append(values)
    elif change == "overwrite":
        zarr.open_array(target)[:] = values
    else:
        zarr.create_array(target, data=values, chunks=(CHUNK_ROWS,))


def read(case: Case, endpoint: str, partly: bool) -> str:
    array = zarr.open_array(store(case, endpoint), mode="r")
    return digest(array[: CHUNK_ROWS if partly else None].tobytes())
