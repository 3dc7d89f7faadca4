# Three combined nodes on one machine:  docker compose -f packaging/compose.yaml up
# Clients on the host use localhost:19092, :29092 or :39092; containers use moldau-1:9092.
# The console is at http://localhost:19644/, and the schema registry at http://localhost:18081
# In a clone it builds the image by the Dockerfile; elsewhere, load the image first
# (docs/operating/containers.md). No container engine has run this file: the tests check it against the
# compose schema, and start three processes with its variables.
name: moldau

x-node: &node
  image: moldau:0.22.0
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 2m

x-settings: &settings
  # Make one for each cluster: moldau storage random-uuid
  CLUSTER_ID: MkU3OEVBNTcwNTJENDM2Qg
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@moldau-1:9093,2@moldau-2:9093,3@moldau-3:9093
  KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: moldau-1:9093,moldau-2:9093,moldau-3:9093
  KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
  # The console shows records without a login, so publish its port on loopback only.
  KAFKA_MOLDAU_HTTP_DATA_LOCALHOST: "true"
  # The same rule holds for the registry. Other containers may ask http://moldau-1:8081 only with
  # logins, or with KAFKA_MOLDAU_HTTP_DATA: "true". Remove this line to run another registry.
  KAFKA_MOLDAU_REGISTRY_LISTENER: 0.0.0.0:8081

services:
  moldau-1:
    <<: *node
    build: ..  # For all three: several builds of one name collide.
    hostname: moldau-1
    environment:
      <<: *settings
      KAFKA_NODE_ID: "1"
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://moldau-1:9092,CONTROLLER://moldau-1:9093,HOST://localhost:19092
    ports: ["127.0.0.1:19092:9094", "127.0.0.1:19644:9644", "127.0.0.1:18081:8081"]
    volumes: ["data-1:/var/lib/moldau", "tier:/var/lib/moldau-tier"]

  moldau-2:
    <<: *node
    hostname: moldau-2
    environment:
      <<: *settings
      KAFKA_NODE_ID: "2"
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://moldau-2:9092,CONTROLLER://moldau-2:9093,HOST://localhost:29092
    ports: ["127.0.0.1:29092:9094", "127.0.0.1:29644:9644", "127.0.0.1:28081:8081"]
    volumes: ["data-2:/var/lib/moldau", "tier:/var/lib/moldau-tier"]

  moldau-3:
    <<: *node
    hostname: moldau-3
    environment:
      <<: *settings
      KAFKA_NODE_ID: "3"
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://moldau-3:9092,CONTROLLER://moldau-3:9093,HOST://localhost:39092
    ports: ["127.0.0.1:39092:9094", "127.0.0.1:39644:9644", "127.0.0.1:38081:8081"]
    volumes: ["data-3:/var/lib/moldau", "tier:/var/lib/moldau-tier"]

volumes:
  data-1:
  data-2:
  data-3:
  tier:  # The object store of all three, once tiered storage is on.
