"""Reads each object that a line of the input names, and prints its text or the error in one line.

The argument is the library. It finds its credentials in the environment, as in a pod.
"""

import os
import sys
from collections.abc import Callable

ENDPOINT = os.environ["AWS_ENDPOINT_URL_S3"]


def with_boto3() -> Callable[[str], bytes]:
    import boto3

    client = boto3.client("s3", endpoint_url=ENDPOINT)
    return lambda name: client.get_object(Bucket="ml", Key=name)["Body"].read()


def with_pyarrow() -> Callable[[str], bytes]:
    from pyarrow import fs

    files = fs.S3FileSystem(endpoint_override=ENDPOINT, region="us-east-1")
    return lambda name: files.open_input_stream("ml/" + name).read()


def with_deltalake() -> Callable[[str], bytes]:
    from deltalake.fs import DeltaStorageHandler

    options = {"aws_endpoint": ENDPOINT, "allow_http": "true", "AWS_FORCE_CREDENTIAL_LOAD": "true"}
    files = DeltaStorageHandler("s3://ml/", options)
    return lambda name: files.open_input_file(name).read()


def main() -> None:
    read = {"boto3": with_boto3, "pyarrow": with_pyarrow, "deltalake": with_deltalake}[sys.argv[1]]()
    for line in sys.stdin:
        try:
            print(read(line.strip()).decode(), flush=True)
        except Exception as error:
            print(repr(error), flush=True)


main()
