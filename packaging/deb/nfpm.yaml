# What is in the package. scripts/package.sh fills in the variables, and puts
# what is made for it into ${STAGE}.
name: edgeraft
arch: ${DEB_ARCH}
platform: linux
version: ${DEB_VERSION}
version_schema: none
section: net
priority: optional
maintainer: The edgeraft authors <edgeraft@users.noreply.github.com>
description: |
  Raft cluster agent for small devices
  Programs on a few Raspberry Pis or other small devices share keys, commands
  and queues through a Unix socket with HTTP and JSON. A systemd service or a
  Compose project runs on one of the devices, and fails over to another one if
  that device dies. The devices find each other by multicast DNS, talk over
  encrypted UDP or MQTT, and spare their flash cards.
depends:
  - systemd
  - init-system-helpers (>= 1.54)
umask: 0o022
contents:
  - src: ${STAGE}/edgeraft
    expand: true
    dst: /usr/bin/edgeraft
    file_info: {mode: 0755}
  - src: packaging/systemd/edgeraft.service
    dst: /usr/lib/systemd/system/edgeraft.service
    file_info: {mode: 0644}
  - src: packaging/systemd/edgeraft.slice
    dst: /usr/lib/systemd/system/edgeraft.slice
    file_info: {mode: 0644}
  - src: packaging/systemd/edgeraft-.slice.d/shutdown.conf
    dst: /usr/lib/systemd/system/edgeraft-.slice.d/shutdown.conf
    file_info: {mode: 0644}
  - src: packaging/systemd/edgeraft-reboot.service
    dst: /usr/lib/systemd/system/edgeraft-reboot.service
    file_info: {mode: 0644}
  - src: packaging/systemd/edgeraft-reboot.timer
    dst: /usr/lib/systemd/system/edgeraft-reboot.timer
    file_info: {mode: 0644}
  - src: packaging/systemd/sysusers.conf
    dst: /usr/lib/sysusers.d/edgeraft.conf
    file_info: {mode: 0644}
  - src: packaging/systemd/tmpfiles.conf
    dst: /usr/lib/tmpfiles.d/edgeraft.conf
    file_info: {mode: 0644}
  - dst: /etc/edgeraft
    type: dir
    file_info: {mode: 0755}
  - src: packaging/edgeraft.toml
    dst: /usr/share/edgeraft/edgeraft.toml
    file_info: {mode: 0644}
  - src: packaging/deb/needrestart.conf
    dst: /etc/needrestart/conf.d/edgeraft.conf
    type: config|noreplace
    file_info: {mode: 0644}
  - src: ${STAGE}/edgeraft.1.gz
    expand: true
    dst: /usr/share/man/man1/edgeraft.1.gz
    file_info: {mode: 0644}
  - src: ${STAGE}/completion.bash
    expand: true
    dst: /usr/share/bash-completion/completions/edgeraft
    file_info: {mode: 0644}
  - src: ${STAGE}/completion.zsh
    expand: true
    dst: /usr/share/zsh/vendor-completions/_edgeraft
    file_info: {mode: 0644}
  - src: ${STAGE}/completion.fish
    expand: true
    dst: /usr/share/fish/vendor_completions.d/edgeraft.fish
    file_info: {mode: 0644}
  - src: packaging/deb/copyright
    dst: /usr/share/doc/edgeraft/copyright
    file_info: {mode: 0644}
  - src: ${STAGE}/NOTICES.gz
    expand: true
    dst: /usr/share/doc/edgeraft/NOTICES.gz
    file_info: {mode: 0644}
  - src: ${STAGE}/changelog.gz
    expand: true
    dst: /usr/share/doc/edgeraft/changelog.gz
    file_info: {mode: 0644}
  - src: ${STAGE}/changelog.Debian.gz
    expand: true
    dst: /usr/share/doc/edgeraft/changelog.Debian.gz
    file_info: {mode: 0644}
  - src: packaging/deb/lintian-overrides
    dst: /usr/share/lintian/overrides/edgeraft
    file_info: {mode: 0644}
  - src: ${STAGE}/docs
    expand: true
    dst: /usr/share/doc/edgeraft
    type: tree
scripts:
  preinstall: packaging/deb/preinst
  postinstall: packaging/deb/postinst
  preremove: packaging/deb/prerm
  postremove: packaging/deb/postrm
deb:
  compression: xz
