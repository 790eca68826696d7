#cloud-config
# User data that makes a Debian or Ubuntu machine a Turnout node. Give the same file to all three machines, and to any machine that
# replaces one at the same address. First, replace:
#   - the addresses of the machines;
#   - each CHANGE-ME, with its own output of `openssl rand -hex 32`;
#   - the URL of the directory that holds your copy of the release.
# Programs on the machine can usually read its user data. To keep the secrets out of it, append them to turnout.env from your secret store,
# before the package is installed.

write_files:
  - path: /etc/turnout/turnout.env
    permissions: "0600"
    content: |
      TURNOUT_PEERS=10.0.0.1,10.0.0.2,10.0.0.3
      TURNOUT_CLUSTER_SECRET=CHANGE-ME
      TURNOUT_ADMIN_TOKEN=CHANGE-ME

runcmd:
  - |
    set -eu
    release=https://downloads.example.com/turnout
    package=turnout_0.5.0_$(dpkg --print-architecture).deb
    cd "$(mktemp -d)"
    curl -fsSL --retry 10 --retry-all-errors -O "$release/$package" -O "$release/SHA256SUMS"
    sha256sum --check --ignore-missing SHA256SUMS
    apt-get -o DPkg::Lock::Timeout=600 install -y "./$package"
