# Three nodes on one host. How to use it: docs/operations/deploy.md.
name: graindb

x-container: &container
  image: graindb:latest
  pull_policy: never # the image is not published, so one of this name in a registry is not ours
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  restart: unless-stopped
  init: true # .NET ends a crashed process with SIGABRT, which Linux drops for process 1
  stop_grace_period: 20s # a node needs at most 15 s to hand over its ranges
  mem_limit: 2g # without a limit, each node would take half of the host's memory for its data
  ulimits: { core: 0 }
  depends_on: { init: { condition: service_completed_successfully } }
  environment:
    GrainDb__Join: node1,node2,node3
    GrainDb__TokenFile: /etc/graindb/join.token
    GrainDb__Http: https://0.0.0.0:8080
  healthcheck:
    test: [CMD, curl, --fail, --silent, --insecure, "https://localhost:8080/health/ready"]
    interval: 5s
    start_period: 1m

services:
  # It runs at every `up`, but creates a database only while no node has any data. So a node1 that lost its volume joins the others.
  init:
    <<: *container
    network_mode: none
    entrypoint: [sh, -ec]
    command:
      - |
        data=$$(find /var/lib/graindb /mnt/node2 /mnt/node3 -maxdepth 3 -name lost+found -prune -o \( -name founding -o -name founding.json -o -name 'node.*' \) -print)
        [ -n "$$data" ] || graindb init --nodes 3
        [ ! -e /var/lib/graindb/join.token ] || mv /var/lib/graindb/join.token /etc/graindb/
    volumes: ["node1:/var/lib/graindb", "node2:/mnt/node2:ro", "node3:/mnt/node3:ro", "token:/etc/graindb"]
  node1:
    <<: *node
    command: [--node, node1, --advertise, node1]
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node1:/var/lib/graindb", "token:/etc/graindb"]
  node2:
    <<: *node
    command: [--node, node2, --advertise, node2]
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node2:/var/lib/graindb", "token:/etc/graindb"]
  node3:
    <<: *node
    command: [--node, node3, --advertise, node3]
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["node3:/var/lib/graindb", "token:/etc/graindb"]

volumes:
  node1:
  node2:
  node3:
  token:
