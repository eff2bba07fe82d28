# The Debian and RPM packages. deploy/packages/build sets the variables and writes dist/files.
name: rookery
arch: ${ARCH}
platform: linux
version: ${PACKAGE_VERSION}
section: net
priority: optional
maintainer: The Rookery maintainers <rookery@localhost>
description: |
  A clustered cache in front of S3.
  Each object is fetched from S3 once, kept on disk and in memory, and served by every node.
license: MIT
contents:
  - {src: dist/files/bin/rookery, dst: /usr/bin/rookery}
  - {src: dist/files/lib/systemd/system/rookery.service, dst: /usr/lib/systemd/system/rookery.service}
  - {src: dist/files/share/man/man1/rookery.1.gz, dst: /usr/share/man/man1/rookery.1.gz}
  - {src: dist/files/share/bash-completion/completions/rookery, dst: /usr/share/bash-completion/completions/rookery}
  - {src: dist/files/share/zsh/site-functions/_rookery, dst: /usr/share/zsh/vendor-completions/_rookery, packager: deb}
  - {src: dist/files/share/zsh/site-functions/_rookery, dst: /usr/share/zsh/site-functions/_rookery, packager: rpm}
  - {src: dist/files/share/fish/vendor_completions.d/rookery.fish, dst: /usr/share/fish/vendor_completions.d/rookery.fish}
  - {src: dist/files/share/doc/rookery, dst: /usr/share/doc/rookery, type: tree}
  - {src: LICENSE, dst: /usr/share/doc/rookery/copyright, packager: deb}
  # Upgrades keep these two files. Only root and the node can read them.
  - {dst: /etc/rookery, type: dir, file_info: {mode: 0750, group: rookery}}
  - {src: deploy/packages/rookery.yaml, dst: /etc/rookery/rookery.yaml, type: config|noreplace, file_info: {mode: 0640, group: rookery}}
  - {src: deploy/packages/environment, dst: /etc/rookery/environment, type: config|noreplace, file_info: {mode: 0600}}
  - {dst: /var/lib/rookery, type: dir, file_info: {mode: 0700, owner: rookery, group: rookery}}
scripts:
  preinstall: deploy/packages/scripts/preinstall
  postinstall: deploy/packages/scripts/postinstall
  preremove: deploy/packages/scripts/preremove
  postremove: deploy/packages/scripts/postremove
deb:
  predepends: [passwd] # useradd
rpm:
  buildhost: localhost
overrides:
  deb:
    recommends: [ffmpeg] # for renditions and posters of video
  rpm:
    depends: [/usr/sbin/useradd]
    recommends: [ffmpeg]
