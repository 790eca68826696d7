# Runs one Turnout node on a Linux machine. Its settings are in turnout.env, next to this file. For a cluster, use the same two files on
# three machines. See docs/containers.md.
name: turnout

services:
  turnout:
    image: ${TURNOUT_IMAGE:-turnout:0.5.0}
    env_file: turnout.env
    environment:
      TURNOUT_RING_DIR: /ring
    # On the host's network, the node sees the visitors' addresses, finds its own address for the other nodes, and serves the console
    # on the host's 127.0.0.1:8081.
    network_mode: host
    # Docker grants capabilities only to root. The node keeps the one that it needs for ports 80 and 443.
    user: "0:0"
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    security_opt: ["no-new-privileges:true"]
    read_only: true
    volumes:
      - data:/var/lib/turnout
      # Clicks wait for the disk in shared memory, which must outlive the container.
      - /dev/shm/turnout:/ring
    tmpfs: [/tmp]
    ulimits:
      nofile: 1048576
      memlock: 134217728
    healthcheck:
      test: [CMD, turnout, ready]
      interval: 5s
      timeout: 5s
      start_period: 5m
    restart: unless-stopped
    stop_grace_period: 60s

volumes:
  data:
