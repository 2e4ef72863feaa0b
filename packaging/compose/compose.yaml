# etcd, three brokers, Prometheus and Grafana on one machine; see docs/operations/deployment.md.
# Nothing authenticates its clients, so the ports are published on 127.0.0.1 only.
name: braid

x-broker: &broker
  build: ../..
  restart: unless-stopped
  stop_grace_period: 30s  # a hand-over and a drain, of up to stop.drain.max.ms each
  depends_on:
    etcd:
      condition: service_healthy

x-broker-environment: &broker-environment
  KAFKA_CLUSTER_ETCD_ENDPOINTS: http://etcd:2379
  KAFKA_LISTENERS: INTERNAL://:19092,HOST://:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: "3"
  KAFKA_MIN_INSYNC_REPLICAS: "2"
  KAFKA_HTTP_EXPLORER_ENABLE: "true"

services:
  etcd:
    build:
      context: ..
      dockerfile: etcd.Dockerfile
    restart: unless-stopped
    command:
      - etcd
      - --data-dir=/var/lib/etcd/data
      - --listen-client-urls=http://0.0.0.0:2379
      - --advertise-client-urls=http://etcd:2379
    healthcheck:
      test: [CMD, etcdctl, endpoint, health]
      interval: 5s
    volumes: ["etcd:/var/lib/etcd"]

  broker-1:
    <<: *broker
    environment:
      <<: *broker-environment
      KAFKA_NODE_ID: "1"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-1:19092,HOST://127.0.0.1:9092
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9404:9404"]
    volumes: ["broker-1:/var/lib/kafka/data"]

  broker-2:
    <<: *broker
    environment:
      <<: *broker-environment
      KAFKA_NODE_ID: "2"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-2:19092,HOST://127.0.0.1:9093
    ports: ["127.0.0.1:9093:9092", "127.0.0.1:9405:9404"]
    volumes: ["broker-2:/var/lib/kafka/data"]

  broker-3:
    <<: *broker
    environment:
      <<: *broker-environment
      KAFKA_NODE_ID: "3"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-3:19092,HOST://127.0.0.1:9094
    ports: ["127.0.0.1:9094:9092", "127.0.0.1:9406:9404"]
    volumes: ["broker-3:/var/lib/kafka/data"]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ../monitoring/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../kubernetes/chart/monitoring/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/braid/dashboards/braid.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana/datasource.yaml:/etc/grafana/provisioning/datasources/braid.yaml:ro
      - ./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/braid.yaml:ro
      - ../kubernetes/chart/monitoring/dashboard.json:/etc/braid/dashboards/braid.json:ro

volumes:
  etcd:
  broker-1:
  broker-2:
  broker-3:
  prometheus:
