# steppe chaos run -compose compose.yaml -probe http://127.0.0.1:8080/ -fault 'partition eu'    fails
services:
  app:
    build: { context: ., args: [NODE_IMAGE] }
    ports: ["8080:8080"]
    environment: { DATABASES: db }
    labels: { steppe.region: us }
  db:
    image: ${REDIS_IMAGE:-redis:7}
    command: redis-server --protected-mode no
    labels: { steppe.region: eu }
