# Databases with and without a named volume, and a script for each deployment. `user` lets them start without subordinate ids.
x-database: &database
  image: ${IMAGES}/postgres
  user: server
  environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: secret, POSTGRES_DB: shop, PGPASSWORD: secret}
  expose: [5432]
  healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, start_period: 2m}
  restart: unless-stopped

services:
  unnamed: *database
  named:
    <<: *database
    volumes: ["data:/var/lib/postgresql/data"]
  seed:
    image: ${IMAGES}/web
    command: [psql, "postgres://shop:secret@named/shop", -c, "create table if not exists seeds (n int); insert into seeds values (1)"]
    depends_on:
      named: {condition: service_healthy}
    restart: "no"
  # The release converts these differently: two share files with a `user`, and one has the image's VOLUME in a bind mount.
  writer: &idle
    image: ${IMAGES}/web
    entrypoint: [python3, -c, "import signal; signal.pause()"]
    stop_signal: SIGKILL
    restart: unless-stopped
    volumes: ["./shared:/shared"]
  reader:
    <<: *idle
    user: server
  covered:
    <<: *idle
    image: ${IMAGES}/redis
    working_dir: /
    mem_limit: 128m
    links: ["named:db"]
    volumes: ["./lib:/var/lib"]

volumes:
  data:
