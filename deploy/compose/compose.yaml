# Orderers, Prometheus and Grafana on one machine. docs/containers.md describes it.
#
#     docker compose up --wait
#     docker compose --profile coordination up --wait      # also a gateway for ZooKeeper's clients
#
# By default there are four orderers. VERBATIM_ORDERERS (1, 3, 4 or 5) and VERBATIM_FAULT_MODEL (byzantine,
# hybrid or crash) in the file .env choose another network, by way of sizes.yaml.
name: verbatim

x-hardened: &hardened
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

x-job: &job
  <<: *hardened
  image: ${VERBATIM_IMAGE:-verbatim:0.7.0}
  # `init` builds it. A registry may have another project's image under this name.
  pull_policy: never
  network_mode: none
  healthcheck: {disable: true}

x-settings: &settings ./orderer.json:/compose/orderer.json:ro,z

x-size: &size
  VERBATIM_ORDERERS: ${VERBATIM_ORDERERS:-4}
  VERBATIM_FAULT_MODEL: ${VERBATIM_FAULT_MODEL:-}

# Makes the key of an orderer in its volume. A network of version 0.4 or earlier has its keys in `admin` instead.
# The file `.empty` tells `init` that the volume has no chain.
x-card: &card
  <<: *job
  command:
    - sh
    - -c
    - >-
      empty=$$HOME/orderer$$VERBATIM_ID.empty; rm -f "$$empty"; [ -d "$$VERBATIM_ORDERER_HOME" ] || touch "$$empty";
      [ -e "$$VERBATIM_HOME/orderer$$VERBATIM_ID/key.pem" ] ||
      exec verbatim seed --card --settings /compose/orderer.json --counter-entry /run/verbatim-counter/entry
      >"$$HOME/orderer$$VERBATIM_ID.card"

x-seed: &seed
  <<: *job
  command:
    - sh
    - -c
    - >-
      key=$$VERBATIM_HOME/orderer$$VERBATIM_ID/key.pem; [ -e "$$key" ] && set -- --key "$$key";
      exec verbatim seed --settings /etc/verbatim/orderer.json --records "$$HOME/records" "$$@"
  depends_on:
    init: {condition: service_completed_successfully}

x-orderer: &orderer
  <<: *hardened
  image: ${VERBATIM_IMAGE:-verbatim:0.7.0}
  pull_policy: never
  restart: unless-stopped
  # `verbatim backup` and `verbatim restore` need it for a pruned ledger.
  tmpfs: [/tmp]
  # An orderer exits within 9 s after drainSeconds.
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, verbatim, probe]
    interval: 10s
    timeout: 10s
    start_period: 1m

# A counter has a user of its own, and the orderer's group.
x-seed-counter: &seed-counter
  <<: *job
  user: "10002:10001"
  command:
    - sh
    - -c
    - >-
      earlier=$$VERBATIM_HOME/counter$$VERBATIM_ID; set -- --entry /run/verbatim-counter/entry;
      [ -e "$$earlier/key.pem" ] && set -- --key "$$earlier/key.pem" --entry "$$earlier/entry" --records "$$HOME/records";
      exec verbatim counter seed --home /var/lib/verbatim-counter/counter "$$@"

x-counter: &counter
  <<: *job
  user: "10002:10001"
  restart: unless-stopped
  command:
    - node
    - --max-semi-space-size=4
    - --v8-pool-size=1
    - --no-memory-reducer
    - /opt/verbatim/out/counter/process/main.js
    - --home=/var/lib/verbatim-counter/counter
    - --socket=/run/verbatim-counter/socket
  healthcheck:
    test: [CMD, verbatim, counter, show, --socket=/run/verbatim-counter/socket]
    interval: 30s
    timeout: 15s

services:
  # Creates the administrator's keys, and block 0 from the cards, once. Each run copies orderer.json and clients.json to the orderers.
  init:
    <<: *job
    environment: *size
    build: ../..
    command: [sh, /compose/init.sh]
    volumes:
      - admin:/home/verbatim
      - shared:/etc/verbatim
      - metrics-token:/run/verbatim
      - ./init.sh:/compose/init.sh:ro,z
      - *settings
    depends_on:
      card1: {condition: service_completed_successfully}
      card2: {condition: service_completed_successfully}
      card3: {condition: service_completed_successfully}
      card4: {condition: service_completed_successfully}
      card5: {condition: service_completed_successfully}

  card1:
    <<: *card
    environment: {VERBATIM_ID: "1"}
    volumes: ["orderer1:/var/lib/verbatim", "socket1:/run/verbatim-counter:ro", "admin:/home/verbatim", *settings]
    depends_on:
      seed-counter1: {condition: service_completed_successfully}
  seed1:
    <<: *seed
    environment: {VERBATIM_ID: "1"}
    volumes: ["orderer1:/var/lib/verbatim", "shared:/etc/verbatim:ro", "admin:/home/verbatim"]
  orderer1:
    <<: *orderer
    environment: {VERBATIM_ID: "1"}
    volumes: ["orderer1:/var/lib/verbatim", "shared:/etc/verbatim:ro", "socket1:/run/verbatim-counter:ro"]
    ports: ["127.0.0.1:${VERBATIM_PORT_1:-8001}:8001"]
    depends_on:
      seed1: {condition: service_completed_successfully}
      counter1: {condition: service_started}
  seed-counter1:
    <<: *seed-counter
    extends: {file: sizes.yaml, service: "counter-in-${VERBATIM_FAULT_MODEL:-byzantine}"}
    environment: {VERBATIM_ID: "1"}
    volumes: ["counter1:/var/lib/verbatim-counter", "socket1:/run/verbatim-counter", "admin:/home/verbatim"]
  counter1:
    <<: *counter
    extends: {file: sizes.yaml, service: "counter-in-${VERBATIM_FAULT_MODEL:-byzantine}"}
    volumes: ["counter1:/var/lib/verbatim-counter", "socket1:/run/verbatim-counter"]
    depends_on:
      seed-counter1: {condition: service_completed_successfully}

  card2:
    <<: *card
    extends: {file: sizes.yaml, service: "orderers2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "2"}
    volumes: ["orderer2:/var/lib/verbatim", "socket2:/run/verbatim-counter:ro", "admin:/home/verbatim", *settings]
    depends_on:
      seed-counter2: {condition: service_completed_successfully}
  seed2:
    <<: *seed
    extends: {file: sizes.yaml, service: "orderers2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "2"}
    volumes: ["orderer2:/var/lib/verbatim", "shared:/etc/verbatim:ro", "admin:/home/verbatim"]
  orderer2:
    <<: *orderer
    extends: {file: sizes.yaml, service: "orderers2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "2"}
    volumes: ["orderer2:/var/lib/verbatim", "shared:/etc/verbatim:ro", "socket2:/run/verbatim-counter:ro"]
    ports: ["127.0.0.1:${VERBATIM_PORT_2:-8002}:8001"]
    depends_on:
      seed2: {condition: service_completed_successfully}
      counter2: {condition: service_started}
  seed-counter2:
    <<: *seed-counter
    extends: {file: sizes.yaml, service: "counters2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "2"}
    volumes: ["counter2:/var/lib/verbatim-counter", "socket2:/run/verbatim-counter", "admin:/home/verbatim"]
  counter2:
    <<: *counter
    extends: {file: sizes.yaml, service: "counters2and3-of-${VERBATIM_ORDERERS:-4}"}
    volumes: ["counter2:/var/lib/verbatim-counter", "socket2:/run/verbatim-counter"]
    depends_on:
      seed-counter2: {condition: service_completed_successfully}

  card3:
    <<: *card
    extends: {file: sizes.yaml, service: "orderers2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "3"}
    volumes: ["orderer3:/var/lib/verbatim", "socket3:/run/verbatim-counter:ro", "admin:/home/verbatim", *settings]
    depends_on:
      seed-counter3: {condition: service_completed_successfully}
  seed3:
    <<: *seed
    extends: {file: sizes.yaml, service: "orderers2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "3"}
    volumes: ["orderer3:/var/lib/verbatim", "shared:/etc/verbatim:ro", "admin:/home/verbatim"]
  orderer3:
    <<: *orderer
    extends: {file: sizes.yaml, service: "orderers2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "3"}
    volumes: ["orderer3:/var/lib/verbatim", "shared:/etc/verbatim:ro", "socket3:/run/verbatim-counter:ro"]
    ports: ["127.0.0.1:${VERBATIM_PORT_3:-8003}:8001"]
    depends_on:
      seed3: {condition: service_completed_successfully}
      counter3: {condition: service_started}
  seed-counter3:
    <<: *seed-counter
    extends: {file: sizes.yaml, service: "counters2and3-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "3"}
    volumes: ["counter3:/var/lib/verbatim-counter", "socket3:/run/verbatim-counter", "admin:/home/verbatim"]
  counter3:
    <<: *counter
    extends: {file: sizes.yaml, service: "counters2and3-of-${VERBATIM_ORDERERS:-4}"}
    volumes: ["counter3:/var/lib/verbatim-counter", "socket3:/run/verbatim-counter"]
    depends_on:
      seed-counter3: {condition: service_completed_successfully}

  card4:
    <<: *card
    extends: {file: sizes.yaml, service: "orderer4-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "4"}
    volumes: ["orderer4:/var/lib/verbatim", "socket4:/run/verbatim-counter:ro", "admin:/home/verbatim", *settings]
    depends_on:
      seed-counter4: {condition: service_completed_successfully}
  seed4:
    <<: *seed
    extends: {file: sizes.yaml, service: "orderer4-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "4"}
    volumes: ["orderer4:/var/lib/verbatim", "shared:/etc/verbatim:ro", "admin:/home/verbatim"]
  orderer4:
    <<: *orderer
    extends: {file: sizes.yaml, service: "orderer4-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "4"}
    volumes: ["orderer4:/var/lib/verbatim", "shared:/etc/verbatim:ro", "socket4:/run/verbatim-counter:ro"]
    ports: ["127.0.0.1:${VERBATIM_PORT_4:-8004}:8001"]
    depends_on:
      seed4: {condition: service_completed_successfully}
      counter4: {condition: service_started}
  seed-counter4:
    <<: *seed-counter
    extends: {file: sizes.yaml, service: "counter4-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "4"}
    volumes: ["counter4:/var/lib/verbatim-counter", "socket4:/run/verbatim-counter", "admin:/home/verbatim"]
  counter4:
    <<: *counter
    extends: {file: sizes.yaml, service: "counter4-of-${VERBATIM_ORDERERS:-4}"}
    volumes: ["counter4:/var/lib/verbatim-counter", "socket4:/run/verbatim-counter"]
    depends_on:
      seed-counter4: {condition: service_completed_successfully}

  card5:
    <<: *card
    extends: {file: sizes.yaml, service: "orderer5-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "5"}
    volumes: ["orderer5:/var/lib/verbatim", "socket5:/run/verbatim-counter:ro", "admin:/home/verbatim", *settings]
    depends_on:
      seed-counter5: {condition: service_completed_successfully}
  seed5:
    <<: *seed
    extends: {file: sizes.yaml, service: "orderer5-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "5"}
    volumes: ["orderer5:/var/lib/verbatim", "shared:/etc/verbatim:ro", "admin:/home/verbatim"]
  orderer5:
    <<: *orderer
    extends: {file: sizes.yaml, service: "orderer5-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "5"}
    volumes: ["orderer5:/var/lib/verbatim", "shared:/etc/verbatim:ro", "socket5:/run/verbatim-counter:ro"]
    ports: ["127.0.0.1:${VERBATIM_PORT_5:-8005}:8001"]
    depends_on:
      seed5: {condition: service_completed_successfully}
      counter5: {condition: service_started}
  seed-counter5:
    <<: *seed-counter
    extends: {file: sizes.yaml, service: "counter5-of-${VERBATIM_ORDERERS:-4}"}
    environment: {VERBATIM_ID: "5"}
    volumes: ["counter5:/var/lib/verbatim-counter", "socket5:/run/verbatim-counter", "admin:/home/verbatim"]
  counter5:
    <<: *counter
    extends: {file: sizes.yaml, service: "counter5-of-${VERBATIM_ORDERERS:-4}"}
    volumes: ["counter5:/var/lib/verbatim-counter", "socket5:/run/verbatim-counter"]
    depends_on:
      seed-counter5: {condition: service_completed_successfully}

  # Gives the gateway a key, which it lists as a writer, block 0 and a token, and makes it a target of Prometheus.
  init-gateway:
    <<: *hardened
    image: ${VERBATIM_IMAGE:-verbatim:0.7.0}
    pull_policy: never
    healthcheck: {disable: true}
    environment: *size
    profiles: [coordination]
    command: [sh, /compose/init.sh, gateway]
    volumes:
      - admin:/home/verbatim
      - shared:/etc/verbatim
      - metrics-token:/run/verbatim
      - gateway:/var/lib/verbatim
      - ./init.sh:/compose/init.sh:ro,z
      - *settings
    depends_on:
      orderer1: {condition: service_healthy}
  gateway:
    <<: *hardened
    extends: {file: sizes.yaml, service: "gateway-of-${VERBATIM_ORDERERS:-4}"}
    image: ${VERBATIM_IMAGE:-verbatim:0.7.0}
    pull_policy: never
    profiles: [coordination]
    restart: unless-stopped
    stop_grace_period: 30s
    command: [verbatim, coordination, start]
    environment:
      # Has client/key.pem and client/token.
      VERBATIM_HOME: /var/lib/verbatim
      VERBATIM_GATEWAY_GENESIS: /var/lib/verbatim/genesis.block
      VERBATIM_GATEWAY_SNAPSHOTS: /var/lib/verbatim/snapshots
      VERBATIM_GATEWAY_LISTEN: 0.0.0.0:2181
      VERBATIM_GATEWAY_OPERATIONS_LISTEN: 0.0.0.0:9181
    healthcheck:
      test: [CMD, verbatim, coordination, probe]
      interval: 10s
      timeout: 10s
      start_period: 1m
    volumes: ["gateway:/var/lib/verbatim"]
    ports: ["127.0.0.1:${GATEWAY_PORT:-2181}:2181"]
    depends_on:
      init-gateway: {condition: service_completed_successfully}

  # The command line, with the administrator's key: docker compose run --rm verbatim status
  verbatim:
    <<: *hardened
    image: ${VERBATIM_IMAGE:-verbatim:0.7.0}
    pull_policy: never
    profiles: [tools]
    entrypoint: [verbatim]
    # In the place of the image's entry point, it lets signals end the command.
    init: true
    environment: {VERBATIM_GATEWAYS: "gateway:2181"}
    healthcheck: {disable: true}
    volumes: ["admin:/home/verbatim"]

  prometheus:
    <<: *hardened
    image: docker.io/prom/prometheus:v3.5.0
    restart: unless-stopped
    command: [--config.file=/etc/prometheus/prometheus.yaml, --storage.tsdb.path=/prometheus]
    ports: ["127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - prometheus:/prometheus
      - metrics-token:/run/verbatim:ro
      - ./prometheus.yaml:/etc/prometheus/prometheus.yaml:ro,z
      - ../monitoring/alerts.yaml:/etc/prometheus/alerts.yaml:ro,z
    depends_on:
      init: {condition: service_completed_successfully}

  grafana:
    <<: *hardened
    image: docker.io/grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      # Viewers need no login, and there is no administrator with a default password.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/verbatim.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
    ports: ["127.0.0.1:${GRAFANA_PORT:-3000}:3000"]
    tmpfs: [/tmp]
    volumes:
      - grafana:/var/lib/grafana
      - ./grafana-datasource.yaml:/etc/grafana/provisioning/datasources/verbatim.yaml:ro,z
      - ./grafana-dashboards.yaml:/etc/grafana/provisioning/dashboards/verbatim.yaml:ro,z
      - ../monitoring/grafana-dashboard.json:/etc/grafana/dashboards/verbatim.json:ro,z
    depends_on: [prometheus]

volumes:
  # The keys of administrator and client, the cards, and the records of `verbatim seed`. No orderer, counter or gateway mounts it.
  admin:
  # genesis.block, clients.json, orderers.token, orderer.json
  shared:
  metrics-token:
  orderer1:
  orderer2:
  orderer3:
  orderer4:
  orderer5:
  # The key and the state of a counter. Its orderer mounts only the socket.
  counter1:
  counter2:
  counter3:
  counter4:
  counter5:
  socket1:
  socket2:
  socket3:
  socket4:
  socket5:
  # The gateway's key, a token, and snapshots.
  gateway:
  prometheus:
  grafana:
