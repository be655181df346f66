# The Debian package. scripts/package sets the variables.
name: tesd
version: ${VERSION}
arch: ${ARCH}
section: devel
priority: optional
maintainer: The tesd authors <tesd@users.noreply.github.com>
homepage: https://github.com/tesd/tesd
license: MIT
description: |
  Replicated registry of versions
  tesd hands out the version numbers of the components, APIs, tools and
  documents of a product. If you raise one, it also raises everything linked to
  that, in one signed transaction. Three nodes keep the registry.
depends: [adduser]
recommends: [ca-certificates]
contents:
  - {src: tesd, dst: /usr/bin/tesd}
  - {src: "packaging/*.service", dst: /usr/lib/systemd/system/}
  - {src: "packaging/*.timer", dst: /usr/lib/systemd/system/}
  - {src: "man/*.1.gz", dst: /usr/share/man/man1/}
  - {src: completions/tesd.bash, dst: /usr/share/bash-completion/completions/tesd}
  - {src: completions/tesd.zsh, dst: /usr/share/zsh/vendor-completions/_tesd}
  - {src: completions/tesd.fish, dst: /usr/share/fish/vendor_completions.d/tesd.fish}
  - {src: copyright, dst: /usr/share/doc/tesd/copyright}
  - {src: changelog.gz, dst: /usr/share/doc/tesd/changelog.gz}
  - {src: packaging/lintian-overrides, dst: /usr/share/lintian/overrides/tesd}
  - {src: "*.md", dst: /usr/share/doc/tesd/}
  - {src: docs, dst: /usr/share/doc/tesd/docs, type: tree}
scripts:
  preinstall: packaging/preinst
  postinstall: packaging/postinst
  preremove: packaging/prerm
  postremove: packaging/postrm
