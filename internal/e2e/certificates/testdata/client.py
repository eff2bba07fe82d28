"""Uses the bucket b with boto3 and a certificate. Each line of the input makes it read once more."""

import sys

import boto3
import botocore.config
import botocore.exceptions

url, ca, certificate, key = sys.argv[1:]
s3 = boto3.client(
    "s3",
    endpoint_url=url,
    verify=ca,
    region_name="eu-1",
    aws_access_key_id="unused",
    aws_secret_access_key="unused",
    config=botocore.config.Config(client_cert=(certificate, key), s3={"addressing_style": "path"}, proxies={}),
)
s3.put_object(Bucket="b", Key="boto/new", Body=b"from boto3")
print([o["Key"] for o in s3.list_objects_v2(Bucket="b", Prefix="boto/")["Contents"]], flush=True)
for _ in sys.stdin:
    try:
        print(s3.get_object(Bucket="b", Key="boto/new")["Body"].read().decode(), flush=True)
    except botocore.exceptions.ClientError as error:
        print(error.response["Error"]["Code"], flush=True)
