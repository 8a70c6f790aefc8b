# Adds backups to compose.yaml: the cluster copies each volume to another machine.
x-cluster:
  backup: {every: 5s, keep: 2}
