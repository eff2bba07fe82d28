"""Usage: turns_tensorstore.py BUCKET S3 CLUSTER. Counts up in an array, in turns at two endpoints, and prints S3's."""

import os
import sys

import tensorstore as ts

TURNS = 10


def open_array(bucket: str, endpoint: str, **options: object) -> ts.TensorStore:
    """Open the array with a context of its own, so that TensorStore has cached nothing."""
    kvstore = {
        "driver": "s3",
        "bucket": bucket,
        "path": "tensorstore/",
        "endpoint": endpoint,
        "aws_region": os.environ["AWS_REGION"],
        "aws_credentials": {"type": "environment"},
    }
    return ts.open({"driver": "zarr3", "kvstore": kvstore}, context=ts.Context(), **options).result()


def main() -> None:
    bucket, s3, cluster = sys.argv[1:]
    open_array(bucket, s3, create=True, dtype=ts.int32, shape=[TURNS])
    for turn in range(TURNS):
        open_array(bucket, cluster).read().result()  # fills the nodes' cache
        array = open_array(bucket, (s3, cluster)[turn % 2])
        array[turn] = array.read().result().max() + 1
    print(open_array(bucket, s3).read().result().tolist())


if __name__ == "__main__":
    main()
