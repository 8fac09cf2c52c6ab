name: wide
x-common: {anything: 1}
services:
  app:
    image: app
    build: {context: /srv/wide, args: {A: b}, ssh: [default]}
    annotations: {a: b}
    attach: false
    blkio_config: {weight: 300, weight_device: [{path: /dev/sda, weight: 400}], device_read_bps: [{path: /dev/sda, rate: 12mb}]}
    cap_add: [NET_ADMIN]
    cgroup: host
    command: echo $$HOME
    configs: [site, {source: text, target: /text, mode: 0440}]
    cpus: 0.5
    depends_on: [db]
    deploy:
      resources:
        limits: {cpus: "0.50", memory: 1g}
        reservations: {cpus: "0.1", devices: [{capabilities: [gpu]}, {capabilities: [gpu], count: all}, {capabilities: [gpu], device_ids: ["0"]}]}
      restart_policy: {condition: any, delay: 5s}
    develop: {watch: [{path: /srv/wide, action: rebuild}]}
    devices: [/dev/dri, "/dev/ttyUSB0:/dev/zigbee", "/dev/a:/dev/b:r", vendor.com/gpu=all]
    dns: 10.0.0.1
    entrypoint: []
    environment: {pre_start: "", UNSET: null}
    expose: [80]
    extra_hosts: ["b:10.0.0.2", "a:host-gateway", "c:::1"]
    group_add: [20]
    healthcheck: {test: "true", interval: 90s, retries: 0}
    init: false
    labels: {provider: me}
    links: [cache]
    logging: {driver: json-file, options: {max-size: 1m}}
    mem_limit: 1g
    networks: {default: null, lan: {ipv4_address: 10.0.0.5}, proxy: {}}
    ports: ["80:80", "127.0.0.1:53:53/udp", 81, {target: 82, published: 82}, "90-91:90-91"]
    privileged: true
    pull_policy: if_not_present
    secrets: [key, {source: other, target: other.txt, mode: 0400, uid: "1"}]
    shm_size: 128mb
    stop_grace_period: 1m
    sysctls: [net.ipv4.ip_forward=1]
    tmpfs: /run
    ulimits: {nproc: 100, nofile: {soft: 1, hard: 2}, memlock: -1, core: 0}
    volumes:
      - /srv/wide/data:/data/
      - /var/run/docker.sock:/var/run/docker.sock:ro,z
      - db:/db
      - /anonymous
      - {type: bind, source: /a, target: /a/}
      - {type: bind, source: /b, target: /b, bind: {propagation: rslave}}
      - {type: bind, source: /c, target: /c, bind: {create_host_path: false}}
      - {type: volume, source: nas, target: /nas, volume: {nocopy: true}}
      - {type: tmpfs, target: /tmp, tmpfs: {size: 1m, mode: 01777}}
    x-note: {a: b}
  cache: {image: cache, network_mode: "service:db", volumes_from: [db], scale: 0}
  db: {image: db, network_mode: host, pid: host, restart: always}
networks:
  lan: {driver: macvlan, enable_ipv6: false, driver_opts: {parent: eth0}, ipam: {config: [{subnet: 10.0.0.0/24, aux_addresses: {a: 10.0.0.9}}]}}
  proxy: {external: true}
  unused: {}
volumes:
  db:
  nas: {driver_opts: {type: nfs, o: addr=nas, device: ":/share"}}
secrets:
  key: {file: /srv/wide/key}
  other: {file: /srv/wide/other}
configs:
  site: {file: /srv/wide/site}
  text: {content: hello}
