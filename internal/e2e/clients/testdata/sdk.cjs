// Uploads, reads, copies and deletes objects with the AWS SDK for JavaScript: sdk.cjs ENDPOINT BUCKET
const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const { pipeline } = require("node:stream/promises");
const { S3, GetObjectCommand, PutObjectCommand } = require("@aws-sdk/client-s3");
const { Upload } = require("@aws-sdk/lib-storage");
const { getSignedUrl } = require("@aws-sdk/s3-request-presigner");

const [endpoint, Bucket] = process.argv.slice(2);
const s3 = new S3({ endpoint, forcePathStyle: true, maxAttempts: 1 });
const files = path.join(process.env.HOME, "files");

async function download(Key, to) {
  const { Body } = await s3.getObject({ Bucket, Key });
  await pipeline(Body, fs.createWriteStream(to));
}

async function main() {
  const Key = "js/large ä+b";
  const Body = fs.createReadStream(path.join(files, "large"));
  await new Upload({ client: s3, params: { Bucket, Key, Body, ContentType: "text/plain", Metadata: { a: "b" } }, partSize: 6 << 20 }).done();
  await download(Key, "large");
  const head = await s3.headObject({ Bucket, Key });
  assert.deepEqual([head.ContentType, head.Metadata], ["text/plain", { a: "b" }]);

  await s3.putObject({ Bucket, Key: "js/small", Body: fs.readFileSync(path.join(files, "small.txt")), ChecksumAlgorithm: "SHA256" });
  await download("js/small", "small");
  await assert.rejects(s3.putObject({ Bucket, Key: "js/small", Body: "other", IfNoneMatch: "*" }), { name: "PreconditionFailed" });

  const put = await getSignedUrl(s3, new PutObjectCommand({ Bucket, Key: "js/presigned" }));
  assert.equal((await fetch(put, { method: "PUT", body: "by a URL" })).status, 200);
  const get = await getSignedUrl(s3, new GetObjectCommand({ Bucket, Key: "js/presigned" }));
  assert.equal(await (await fetch(get)).text(), "by a URL");
  await s3.copyObject({ Bucket, Key: "js/copy", CopySource: `${Bucket}/js/presigned` });
  await download("js/copy", "copy");

  const list = await s3.listObjectsV2({ Bucket, Prefix: "js/" });
  console.log(list.Contents.map((o) => `${o.Key} ${o.Size}`).join("\n"));
  const deleted = await s3.deleteObjects({ Bucket, Delete: { Objects: list.Contents.map(({ Key }) => ({ Key })) } });
  assert.equal(deleted.Deleted.length, 4);
  assert.equal((await s3.listObjectsV2({ Bucket, Prefix: "js/" })).KeyCount, 0);
  await assert.rejects(s3.getObject({ Bucket, Key }), { name: "NoSuchKey" });
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
