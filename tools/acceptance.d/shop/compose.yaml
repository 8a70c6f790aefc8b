# A web shop, as people write it for Docker Compose.
services:
  web:
    image: ${IMAGES}/web
    command: python3 /app/web.py
    ports:
      - "${PORT:-8080}:8000"
    environment:
      - DATABASE_URL=postgres://shop:${DB_PASSWORD:-secret}@db:5432/shop
      - REDIS_URL=redis://cache:6379/0
    depends_on:
      db:
        condition: service_healthy
      cache:
        condition: service_started
    healthcheck:
      test: ["CMD", "python3", "-c", "import urllib.request as r; r.urlopen('http://localhost:8000/health')"]
      interval: 2s
      timeout: 5s
      retries: 5
    restart: unless-stopped
    deploy:
      replicas: 2

  worker:
    image: ${IMAGES}/web
    command: python3 /app/worker.py
    environment:
      DATABASE_URL: postgres://shop:${DB_PASSWORD:-secret}@db:5432/shop
      REDIS_URL: redis://cache:6379/0
    depends_on:
      - db
      - cache
    restart: always

  db:
    image: ${IMAGES}/postgres
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD:-secret}
      POSTGRES_DB: shop
    volumes:
      - db-data:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -U shop -d shop"]
      interval: 2s
      timeout: 5s
      retries: 10
      start_period: 30s
    restart: unless-stopped

  cache:
    image: ${IMAGES}/redis
    restart: unless-stopped

volumes:
  db-data:
