// Package derive makes variants of objects for a node. It passes each job to the Maker of its kind,
// remembers failures briefly, and counts. The node decides when a variant is made and stores it;
// the makers are in the packages below this one.
//
// A refusal, a timeout or a crash is remembered for 10 s, for that variant of that version of the source.
// docs/dev/architecture.md shows how the handlers, the node, the makers and the workers fit together.
//
// The handlers run after authorisation, in this order: transforms, video, images, compression, ?info.
//
// # Watermarks and transforms
//
// Watermark rules and enforced transforms each implement serve.Originals, which says which objects are withheld from
// a client. internal/serve itself refuses a withheld object unless the variant Conceals it, so a faulty handler cannot
// reveal it. If a bucket has both kinds of rule, a client needs permission from each.
//
// config.Protectors finds the buckets whose rules an open bucket could bypass. A serve.Protection applies those rules
// after translating the name through the key at S3. The rules of "*" count unless another bucket has taken the name.
//
// Under watermarks and enforced transforms alike, package serve also refuses:
//
//   - a variant that does not conceal its source, such as a compressed one;
//   - the object as an error document;
//   - GetObjectAttributes, which has the source's checksums (listings still show its size and ETag);
//   - PutObjectAcl, and changes of the bucket's settings.
package derive
