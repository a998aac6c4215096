# The orderer of one member of a consortium. docs/containers.md describes it.
name: verbatim-member

services:
  orderer:
    image: ${VERBATIM_IMAGE:-verbatim:0.7.0}
    build: ../..
    pull_policy: never
    command: [/opt/verbatim/deploy/container/member.sh]
    environment:
      VERBATIM_HOME: /var/lib/verbatim
      VERBATIM_ORDERER_HOME: ""
      VERBATIM_START_FILE: /var/lib/verbatim/start
    restart: unless-stopped
    stop_grace_period: 30s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "3"}
    healthcheck:
      test: [CMD, sh, -c, 'exec verbatim probe --home "$$(cat "$$VERBATIM_START_FILE")"']
      interval: 10s
      timeout: 10s
    tmpfs: [/tmp]
    volumes: ["orderer:/var/lib/verbatim"]
    # The other members need the first two.
    ports: ["8001:8001", "7001:7001", "127.0.0.1:8101:8101"]

volumes:
  orderer:
