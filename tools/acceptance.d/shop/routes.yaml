# This file adds a route of the ingress to compose.yaml.
services:
  web:
    x-cluster:
      expose: {host: "${COMPOSE_PROJECT_NAME}.test", port: 8000}
