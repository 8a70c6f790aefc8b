# The shop with as few settings as Docker needs: the images bring volumes and health checks, and no inner port is declared.
x-program: &program
  image: ${IMAGES}/web
  environment:
    DATABASE_URL: postgres://shop:secret@db/shop
    REDIS_URL: redis://cache
  depends_on:
    db: {condition: service_healthy}
    cache: {condition: service_started}
  restart: unless-stopped

services:
  proxy:
    image: ${IMAGES}/nginx
    ports: ["8080:80"]
    depends_on: [web]
    restart: unless-stopped
  web:
    <<: *program
    command: python3 /app/web.py
  worker:
    <<: *program
    command: python3 /app/worker.py
  db:
    image: ${IMAGES}/postgres
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: secret, POSTGRES_DB: shop}
    restart: unless-stopped
  cache:
    image: ${IMAGES}/redis
    restart: unless-stopped
