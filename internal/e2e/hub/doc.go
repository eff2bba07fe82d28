// Package hub tests mirrors of Hugging Face against the stand-in hubtest: a node in the test's process with plain HTTP
// requests, and with make test-hub a cluster with huggingface_hub, transformers and datasets.
//
// `make test-hub` needs micromamba and 25 GiB of disk.
package hub
