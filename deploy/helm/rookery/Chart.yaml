apiVersion: v2
name: rookery
description: A cluster of caching proxy nodes in front of S3
type: application
version: 0.11.0
appVersion: "1" # the image's tag, unless image.tag is set
kubeVersion: ">=1.30.0-0"
