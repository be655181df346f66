# Three nodes with TLS on one machine. docs/cluster/containers.md says how to start them.
name: tesd

x-tesd: &tesd
  image: localhost/tesd:0.15.0
  restart: unless-stopped
  stop_grace_period: 90s # a node that stops first replaces a damaged snapshot
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-settings: &settings
  TESD_PEERS: n1=n1:9001,n2=n2:9001,n3=n3:9001
  TESD_JOIN: ${TESD_JOIN:-false}
  VERSION_SIGNING_KEY: ${VERSION_SIGNING_KEY:?put the signing key into the file .env}
  VERSION_SIGNING_KEY_NEXT: ${VERSION_SIGNING_KEY_NEXT:-} # only to rotate the key

services:
  n1:
    <<: *tesd
    environment:
      <<: *settings
      TESD_NODE_ID: n1
      TESD_TLS_CERT: &n1-crt /etc/tesd/n1.crt
      TESD_TLS_KEY: &n1-key /etc/tesd/n1.key
      TESD_RAFT_TLS_CERT: *n1-crt
      TESD_RAFT_TLS_KEY: *n1-key
    ports: ["127.0.0.1:8001:8001"]
    volumes: ["certs:/etc/tesd:ro", "n1:/var/lib/tesd"]
  n2:
    <<: *tesd
    environment:
      <<: *settings
      TESD_NODE_ID: n2
      TESD_TLS_CERT: &n2-crt /etc/tesd/n2.crt
      TESD_TLS_KEY: &n2-key /etc/tesd/n2.key
      TESD_RAFT_TLS_CERT: *n2-crt
      TESD_RAFT_TLS_KEY: *n2-key
    ports: ["127.0.0.1:8002:8001"]
    volumes: ["certs:/etc/tesd:ro", "n2:/var/lib/tesd"]
  n3:
    <<: *tesd
    environment:
      <<: *settings
      TESD_NODE_ID: n3
      TESD_TLS_CERT: &n3-crt /etc/tesd/n3.crt
      TESD_TLS_KEY: &n3-key /etc/tesd/n3.key
      TESD_RAFT_TLS_CERT: *n3-crt
      TESD_RAFT_TLS_KEY: *n3-key
    ports: ["127.0.0.1:8003:8001"]
    volumes: ["certs:/etc/tesd:ro", "n3:/var/lib/tesd"]
  # The continuous backup. It has a profile, because it needs a token from the running cluster.
  backup:
    <<: *tesd
    profiles: [backup]
    command: [backup, --follow, /var/lib/tesd]
    environment:
      TESD_ENDPOINTS: https://n1:8001,https://n2:8001,https://n3:8001
      TESD_TOKEN: ${TESD_BACKUP_TOKEN:-}
    healthcheck: {disable: true} # the image's health check expects a node
    volumes: ["./ca.crt:/etc/tesd/ca.crt:ro", "backup:/var/lib/tesd"] # not "certs", which has the private keys
  # Creates the certificates. Only this service mounts the volume with ca.key.
  cert:
    image: localhost/tesd:0.15.0
    profiles: [setup]
    entrypoint: [tesd, cert]
    working_dir: /var/lib/tesd
    volumes: ["ca:/var/lib/tesd", "certs:/etc/tesd"]

volumes: {backup: {}, ca: {}, certs: {}, n1: {}, n2: {}, n3: {}}
