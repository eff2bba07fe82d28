"""The real clients, with their default settings.

    write NAME DIR                  writes a client's files
    read NAME ENDPOINT BUCKET/DIR   reads them, and prints a digest of their content

Each function imports its own library, because importing all takes seconds.
"""

import hashlib
import random
import subprocess
import sys
from pathlib import Path

FFMPEG = [Path(sys.executable).with_name("ffmpeg"), "-nostdin", "-v", "error"]
RANDOM = random.Random(1)


def write_boto3(folder):
    for _ in range(200):
        Path(folder, RANDOM.randbytes(8).hex()).write_bytes(RANDOM.randbytes(100_000))


def read_boto3(endpoint, folder):
    import boto3

    s3 = boto3.client("s3", endpoint_url=endpoint)
    bucket, prefix = folder.split("/", 1)
    for entry in s3.list_objects_v2(Bucket=bucket, Prefix=prefix + "/")["Contents"]:
        yield s3.get_object(Bucket=bucket, Key=entry["Key"])["Body"].read()


def write_pyarrow(folder):
    from pyarrow import parquet, table

    for i in range(80):
        parquet.write_table(table({"a": [RANDOM.random() for _ in range(10_000)]}), f"{folder}/part-{i:05}.parquet")


def read_pyarrow(endpoint, folder):
    from pyarrow import fs, parquet

    s3 = fs.S3FileSystem(endpoint_override=endpoint)
    for file in s3.get_file_info(fs.FileSelector(folder)):
        yield parquet.ParquetFile(file.path, filesystem=s3).read()["a"].to_numpy().tobytes()


def write_hls(folder):
    film = "-f lavfi -i testsrc2=size=320x180:rate=25:duration=80 -c:v mpeg2video -b:v 800k -g 25"
    subprocess.run([*FFMPEG, *film.split(), "-hls_time", "1", "-hls_list_size", "0", f"{folder}/seg.m3u8"], check=True)


def read_hls(endpoint, folder):
    yield subprocess.check_output([*FFMPEG, "-i", f"{endpoint}/{folder}/seg.m3u8", "-c", "copy", "-f", "md5", "-"])


def write_zarr(folder):
    import numpy
    import zarr

    zarr.create_array(folder, data=numpy.random.default_rng(1).random((100, 128, 128)), chunks=(1, 128, 128))


def read_zarr(endpoint, folder):
    import zarr

    array = zarr.open_array(f"s3://{folder}", mode="r", storage_options={"endpoint_url": endpoint})
    for step in range(array.shape[0]):
        yield array[step].tobytes()


action, name, *arguments = sys.argv[1:]
pieces = globals()[f"{action}_{name}"](*arguments)
if action == "read":
    print(hashlib.sha256(b"".join(pieces)).hexdigest())
