# Sourced by `run` and `release`: installs the programs that the suites use, and turns their skips into failures.

# The disk tests mount file systems. Here they fail where they cannot, instead of being skipped.
export QUEEN_TEST_REQUIRE_MOUNTS="${QUEEN_TEST_REQUIRE_MOUNTS:-1}"
if [[ $QUEEN_TEST_REQUIRE_MOUNTS == 1 && $EUID == 0 ]] &&
  ! PATH="$PATH:/usr/sbin:/sbin" type mount losetup mkfs.ext4 e2fsck >/dev/null 2>&1; then
  apt-get update -qq
  apt-get install -y -qq mount e2fsprogs
fi

# The TLS tests make their certificates with it.
if ! type openssl >/dev/null 2>&1; then
  apt-get update -qq
  apt-get install -y -qq openssl
fi

# The alert rules are tested with promtool. Unpacking Debian's package needs none of its dependencies
# and starts no service.
export QUEEN_TEST_REQUIRE_PROMTOOL=1
if ! type promtool >/dev/null 2>&1; then
  prometheus=$(mktemp -d)
  (
    cd "$prometheus"
    apt-get download -qq prometheus || { apt-get update -qq && apt-get download -qq prometheus; }
    dpkg-deb --fsys-tarfile prometheus_*.deb | tar -x ./usr/bin/promtool
  )
  export PATH="$PATH:$prometheus/usr/bin"
fi

# The Kafka port is tested with kcat, the command line of librdkafka.
export QUEEN_TEST_REQUIRE_KCAT=1
if ! type kcat >/dev/null 2>&1; then
  apt-get update -qq
  apt-get install -y -qq --no-install-recommends kcat
fi

# A browser watches a partition through nginx. Installing Debian's package would start a service, so it is only unpacked.
if ! type nginx >/dev/null 2>&1; then
  nginx=$(mktemp -d)
  (
    cd "$nginx"
    apt-get download -qq nginx || { apt-get update -qq && apt-get download -qq nginx; }
    dpkg-deb --fsys-tarfile nginx_*.deb | tar -x ./usr/sbin/nginx
  )
  export PATH="$PATH:$nginx/usr/sbin"
fi

# Continuous backups are tested against SeaweedFS as an S3 server. With this variable, that test never skips.
QUEEN_TEST_SEAWEEDFS=${QUEEN_TEST_SEAWEEDFS:-$(type -P weed || true)}
if [[ -z $QUEEN_TEST_SEAWEEDFS ]]; then
  if ! type micromamba >/dev/null 2>&1; then
    echo 'The S3 test needs SeaweedFS: put "weed" or "micromamba" on the PATH.' >&2
    exit 1
  fi
  seaweed=$(mktemp -d)
  micromamba create -y -q -p "$seaweed/env" -c conda-forge seaweedfs
  QUEEN_TEST_SEAWEEDFS="$seaweed/env/bin/weed"
fi
export QUEEN_TEST_SEAWEEDFS

# The outbox is tested against PostgreSQL, which each test file starts for itself. Debian's package would start a service.
export QUEEN_TEST_REQUIRE_POSTGRES=1
if ! type initdb >/dev/null 2>&1 && ! compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null; then
  postgres=$(mktemp -d)
  # PostgreSQL refuses to run as root, so another user must be able to read it.
  chmod 755 "$postgres"
  micromamba create -y -q -p "$postgres/env" -c conda-forge postgresql
  export QUEEN_TEST_INITDB="$postgres/env/bin/initdb"
fi

# The console's tests drive it in this browser.
if ! type chromium-headless-shell >/dev/null 2>&1; then
  apt-get update -qq
  apt-get install -y -qq --no-install-recommends chromium-headless-shell fonts-dejavu-core
fi

# The Python package, with the versions that its pyproject.toml pins.
export QUEEN_TEST_REQUIRE_PYTHON=1
python=$(mktemp -d)
python3 -m venv --without-pip "$python"
python3 -m pip --python "$python/bin/python" install -q --no-compile \
  --group packages/client-python/pyproject.toml:dev -e packages/client-python
export PATH="$python/bin:$PATH"
