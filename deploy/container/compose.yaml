# Three nodes on one host, with Redis for their membership. How to use it: docs/operations/deploy.md.
name: graindb

x-node: &node
  image: graindb:latest
  pull_policy: never # the image is not published, so one of this name in a registry is not ours
  init: true # a node that was declared dead ends by a signal, which process 1 would ignore
  restart: unless-stopped
  stop_grace_period: 20s
  cap_drop: [ALL]
  ulimits: { core: 0 }
  depends_on: [membership]
  environment:
    GrainDb__Membership: redis:membership:6379
    GrainDb__Bootstrap: node1,node2,node3
    GrainDb__InsecureNetwork: 172.29.87.0/24

services:
  node1:
    <<: *node
    command: [--node, node1, --advertise, 172.29.87.11]
    networks: { cluster: { ipv4_address: 172.29.87.11 } }
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node1:/home/app"]
  node2:
    <<: *node
    command: [--node, node2, --advertise, 172.29.87.12]
    networks: { cluster: { ipv4_address: 172.29.87.12 } }
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node2:/home/app"]
  node3:
    <<: *node
    command: [--node, node3, --advertise, 172.29.87.13]
    networks: { cluster: { ipv4_address: 172.29.87.13 } }
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["node3:/home/app"]
  membership:
    image: redis:7
    command: [redis-server, --appendonly, "yes", --appendfsync, always]
    restart: unless-stopped
    networks: { cluster: { ipv4_address: 172.29.87.10 } }
    volumes: ["membership:/data"]

# Every container in this network can read and change all data without a key. Give your programs another network to the nodes.
networks:
  cluster:
    ipam: { config: [{ subnet: 172.29.87.0/24 }] }

volumes:
  node1:
  node2:
  node3:
  membership:
