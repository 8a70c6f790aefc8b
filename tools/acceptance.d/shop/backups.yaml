# This file adds backups to compose.yaml: the cluster copies the database to another machine.
services:
  cache:
    tmpfs: /var/lib/redis
volumes:
  db-data:
    x-cluster:
      backup: {every: 5s, keep: 2}
