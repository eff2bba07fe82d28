# Values for a machine with 32 cores, 128 GiB of memory and a local NVMe disk of 3.75 TB. Give them to Helm beside your
# own file. docs/guide/capacity.md has the limits of such a node.

# The page cache, from which large objects are sent, counts towards the memory limit. So most of the limit stays free.
# There is no CPU limit, and the node uses all cores.
resources:
  requests: {cpu: "24", memory: 96Gi}
  limits: {memory: 96Gi}

volume:
  size: 3400Gi
  storageClass: local-nvme

config:
  cache:
    memory: 16GiB # enough for the index of 130 million small objects
