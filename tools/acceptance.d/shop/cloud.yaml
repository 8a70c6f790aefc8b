# This file adds sizes, hosts and backups in a bucket to compose.yaml.
services:
  web:
    deploy: {resources: {reservations: {cpus: "1"}}}
    x-cluster:
      expose: {host: [books.test, unknown.test], port: 8000}
  db:
    deploy: {resources: {reservations: {cpus: "1"}}}
  cache:
    tmpfs: /var/lib/redis
volumes:
  db-data:
    x-cluster:
      backup: {every: 10s, keep: 1, to: "s3://backups/books/", credentials_secret: bucket}
