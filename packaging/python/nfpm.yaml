# What is in the package python3-edgeraft. scripts/package.sh fills in the variables.
name: python3-edgeraft
arch: all
platform: linux
version: ${DEB_VERSION}
version_schema: none
section: python
priority: optional
maintainer: The edgeraft authors <edgeraft@users.noreply.github.com>
description: |
  Raft cluster agent for small devices (Python 3 module)
  Python programs share keys, watch their changes and hold locks through the
  edgeraft agent of their device. The module needs the standard library only.
depends:
  - python3 (>= 3.9)
recommends:
  - edgeraft
umask: 0o022
contents:
  - src: ${STAGE}/python/edgeraft
    expand: true
    dst: /usr/lib/python3/dist-packages/edgeraft
    type: tree
  - src: packaging/deb/copyright
    dst: /usr/share/doc/python3-edgeraft/copyright
    file_info: {mode: 0644}
  - src: ${STAGE}/changelog.Debian.gz
    expand: true
    dst: /usr/share/doc/python3-edgeraft/changelog.Debian.gz
    file_info: {mode: 0644}
  - src: ${STAGE}/changelog.gz
    expand: true
    dst: /usr/share/doc/python3-edgeraft/changelog.gz
    file_info: {mode: 0644}
  - src: packaging/python/lintian-overrides
    dst: /usr/share/lintian/overrides/python3-edgeraft
    file_info: {mode: 0644}
scripts:
  postinstall: packaging/python/postinst
  preremove: packaging/python/prerm
deb:
  compression: xz
